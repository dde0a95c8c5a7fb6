/* Makes the changes of an import's plan. */
#include "deploy/program/verbs/tenants/limits.h"
#include "deploy/program/verbs/users/change.h"
#include "deploy/program/verbs/users/import.h"

#include <inttypes.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/directory/senders.h"
#include "deploy/program/verbs/directory/vacation.h"
#include "deploy/program/verbs/logins/login_names.h"
#include "deploy/program/verbs/users/batch.h"
#include "deploy/program/verbs/users/default_namespace.h"
#include "deploy/program/verbs/users/left_rights.h"
#include "deploy/program/verbs/users/quota.h"
#include "deploy/program/verbs/users/removed.h"
#include "frontend/auth/credentials_hash.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/domains/add.h"
#include "deploy/program/verbs/domains/add_pending.h"
#include "deploy/program/verbs/users/account.h"

#define TARGETS_BYTES_MAX (64 * 1024)
#define CHANGES_OF_LOGINS (CHANGE_LOGINS_NEW | CHANGE_LOGINS)
#define CHANGES_OF_ACCOUNT ((CHANGES_OF_USER & ~CHANGES_OF_LOGINS) | CHANGE_DIGEST)

extern VERB(domain_add);

struct new_user {
    const struct import_entry *entry;
    char *hash; /* of a clear password: one of the round's */
};

/* Clear passwords are hashed and written a round at a time, so that a run that is ended loses few hashes. */
struct round {
    struct verb_import *job;
    size_t n, n_reserved, n_clear;
    struct new_user *users;    /* whose names are free */
    struct new_user *reserved; /* the directory has their names already */
    struct new_user *clear;    /* of both */
    char (*hashes)[HASH_TEXT_BYTES_MAX];
};

static size_t changes_count(const struct verb_import *job, unsigned of)
{
    size_t n = 0;
    for (size_t i = 0; i < job->set.n_entries; i++) {
        n += (verb_import_changes(job, i) & of) != 0;
    }
    return n;
}

/* With the domain as the directory spells it. */
static enum err stored_name(struct verb *v, const struct verb_import *job, const struct import_entry *e, char **out)
{
    int local = (int)mail_address_split_str(e->address).local.n;
    *out = arena_printf(&v->arena, "%.*s@%s", local, e->address, job->domains[e->domain->index].stored);
    if (*out == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static uint64_t given_or(struct import_number n, uint64_t otherwise)
{
    return n.given ? n.value : otherwise;
}

/* --- domains --- */

static enum err pending_make(struct verb *v, struct verb_import *job, const char *name, const char **out_stored)
{
    TRY(verb_domain_add_pending(v, name, true));
    TRY(verb_domain_find(v, name, &name));
    *out_stored = arena_strdup(&job->set.arena, name);
    return *out_stored == NULL ? ERR_NOMEM : OK;
}

static enum err domains_make(struct verb *v, struct verb_import *job)
{
    for (size_t i = 0; i < job->set.n_domains; i++) {
        const char *name = import_domain_at(&job->set, i)->name;
        if (!job->domains[i].create) {
            continue;
        }
        arena_reset(&v->arena);
        job->domains[i].stored = name;
        TRY(job->pending ? pending_make(v, job, name, &job->domains[i].stored) : verb_domain_add(v, name, true));
        verb_progress_add(&job->progress, 1);
    }
    return OK;
}

/* --- new users --- */

static enum err clear_hash(struct verb *v, size_t i, void *user)
{
    struct round *r = user;
    Pb__Credentials *made;
    TRY(verb_import_credentials(v, r->job, r->clear[i].entry, NULL, &made));
    memcpy(r->hashes[i], made->argon2id.data, made->argon2id.len);
    r->hashes[i][made->argon2id.len] = '\0';
    verb_progress_add(&r->job->progress, 1);
    return OK;
}

struct verb_quota verb_import_new_quota(const struct verb_import *job, const struct import_entry *e)
{
    const struct verb_quota *usual = &job->domains[e->domain->index].quota;
    return (struct verb_quota){given_or(e->quota_bytes, usual->bytes), given_or(e->quota_messages, usual->messages)};
}

static enum err row_fill(struct verb *v, struct verb_import *job, const struct new_user *u, Pb__OpAccountCreate *io_row)
{
    const struct import_entry *e = u->entry;
    TRY(verb_import_credentials(v, job, e, u->hash, &io_row->credentials));
    if (job->source != NULL) {
        io_row->source = (char *)(uintptr_t)job->source;
    }
    io_row->credentials->disabled = e->disabled.value != 0;
    verb_progress_add(&job->progress, !e->clear); /* the others were counted when they were hashed */
    return OK;
}

static enum err user_name(struct verb *v, size_t i, void *user, char **out)
{
    const struct round *r = user;
    return stored_name(v, r->job, r->users[i].entry, out);
}

static struct verb_quota user_quota(size_t i, void *user)
{
    const struct round *r = user;
    return verb_import_new_quota(r->job, r->users[i].entry);
}

static enum err user_row(struct verb *v, size_t i, void *user, Pb__OpAccountCreate *io_row)
{
    const struct round *r = user;
    return row_fill(v, r->job, &r->users[i], io_row);
}

/* The name may be that of an account whose removal was cut short: a batch would pass over it in silence, and this fails
 * with ERR_EXISTS. */
static enum err reserved_make(struct verb *v, size_t i, void *user)
{
    const struct round *r = user;
    const struct verb_import_found *found = &r->job->found[r->reserved[i].entry->index];
    Pb__OpAccountCreate row = PB__OP_ACCOUNT_CREATE__INIT;
    const struct verb_quota quota = verb_import_new_quota(r->job, r->reserved[i].entry);
    row.account = found->account.v;
    row.quota_bytes = quota.bytes;
    row.quota_messages = quota.messages;
    TRY(stored_name(v, r->job, r->reserved[i].entry, &row.name));
    TRY(verb_removed_name_check(v, row.name));
    TRY(verb_quota_reserved(v, row.name, found->account, &row.quota_bytes));
    TRY(row_fill(v, r->job, &r->reserved[i], &row));
    TRY(verb_namespace_inherit(v, NULL, &row));
    verb_batch_audit(v, &row);
    return verb_call(v, found->shard, found->account, METHOD_ACCOUNT_CREATE, &row.base, NULL);
}

static enum err round_run(struct verb *v, struct round *r)
{
    const struct verb_batch_maker maker = {VERB_CALLERS, r, user_name, user_quota, user_row};
    TRY(verb_parallel(v, verb_cores(), r->n_clear, clear_hash, r));
    TRY(verb_parallel(v, VERB_CALLERS, r->n_reserved, reserved_make, r));
    TRY(verb_batch_make(v, &maker, r->n));
    r->n = r->n_reserved = r->n_clear = 0;
    return OK;
}

static void round_add(struct round *r, const struct import_entry *e)
{
    struct new_user u = {.entry = e};
    if (e->clear) {
        u.hash = r->hashes[r->n_clear];
        r->clear[r->n_clear++] = u;
    }
    if (r->job->found[e->index].account.v != 0) {
        r->reserved[r->n_reserved++] = u;
    } else {
        r->users[r->n++] = u;
    }
}

/* Each domain that has reserved names is searched once, for all of them. */
static enum err reserved_rights_check(struct verb *v, struct verb_import *job, size_t n_max)
{
    uint64_t *ids = arena_calloc(&job->set.arena, n_max + 1, sizeof(*ids));
    const struct import_entry **reserved = arena_calloc(&job->set.arena, n_max + 1, sizeof(struct import_entry *));
    size_t n = 0;
    if (ids == NULL || reserved == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < job->set.n_entries; i++) {
        if ((verb_import_changes(job, i) & CHANGE_USER_NEW) != 0 && job->found[i].account.v != 0) {
            reserved[n++] = import_entry_at(&job->set, i);
        }
    }
    while (n > 0) {
        const struct import_entry *first = reserved[0];
        size_t n_ids = 0;
        char *name;
        for (size_t i = 0; i < n; i++) {
            if (reserved[i]->domain == first->domain) {
                ids[n_ids++] = job->found[reserved[i]->index].account.v;
            } else {
                reserved[i - n_ids] = reserved[i];
            }
        }
        n -= n_ids;
        TRY(stored_name(v, job, first, &name));
        TRY(verb_left_rights_check(v, mail_address_domain(name), ids, n_ids));
    }
    return OK;
}

static enum err users_make(struct verb *v, struct verb_import *job)
{
    struct arena *arena = &job->set.arena;
    const size_t n = changes_count(job, CHANGE_USER_NEW);
    const size_t clear_max = (size_t)VERB_BATCH_MAX * verb_cores();
    struct round r = {.job = job,
                      .users = arena_calloc(arena, n + 1, sizeof(*r.users)),
                      .reserved = arena_calloc(arena, n + 1, sizeof(*r.reserved)),
                      .clear = arena_calloc(arena, clear_max, sizeof(*r.clear)),
                      .hashes = arena_calloc(arena, clear_max, sizeof(*r.hashes))};
    if (r.users == NULL || r.reserved == NULL || r.clear == NULL || r.hashes == NULL) {
        return ERR_NOMEM;
    }
    TRY(reserved_rights_check(v, job, n));
    for (size_t i = 0; i < job->set.n_entries; i++) {
        if ((verb_import_changes(job, i) & CHANGE_USER_NEW) != 0) {
            round_add(&r, import_entry_at(&job->set, i));
        }
        if (r.n_clear == clear_max) {
            TRY(round_run(v, &r));
        }
    }
    return round_run(v, &r);
}

/* --- users that exist --- */

/* Only the account's shard knows of mail that was deleted long ago. */
static enum err source_update(struct verb *v, const struct verb_import *job, struct verb_import_found *found,
                              const Pb__ReadAccountResult *has)
{
    Pb__OpRemoteSet op = PB__OP_REMOTE_SET__INIT;
    const char *before = "";
    op.account = found->account.v;
    op.action = PB__OP_REMOTE_SET__ACTION__SET_SOURCE;
    op.source = (char *)(uintptr_t)job->source;
    if (has->remote != NULL) {
        before = has->remote->source;
    }
    verb_audit(v, has->name, arena_printf(&v->arena, "source=%s", before),
               arena_printf(&v->arena, "source=%s", job->source));
    enum err e = verb_call(v, found->shard, found->account, METHOD_REMOTE_SET, &op.base, NULL);
    if (e == ERR_NONEMPTY) {
        found->changes &= ~(unsigned)CHANGE_SOURCE;
        verb_warn(v, "%s " IMPORT_HAS_MAIL, verb_safe(&v->arena, has->name));
        return OK;
    }
    return e;
}

static enum err user_update(struct verb *v, size_t i, void *user)
{
    struct verb_import *job = user;
    const struct import_entry *e = import_entry_at(&job->set, i);
    struct verb_import_found *found = &job->found[i];
    const Pb__ReadAccountResult *has;
    char *name;
    unsigned changes = verb_import_changes(job, i);
    if ((changes & CHANGES_OF_ACCOUNT) == 0) {
        return OK;
    }
    TRY(verb_account_read(v, found->shard, found->account, &has));
    TRY(stored_name(v, job, e, &name));
    const struct verb_user_row row = {name, found->shard, found->account, has};
    if ((changes & (CHANGE_PASSWORD | CHANGE_HASH | CHANGE_DIGEST)) !=
        0) { /* first, while the version is the one that was read */
        TRY(verb_import_password_update(v, job, e, has));
    }
    if ((changes & CHANGE_QUOTA) != 0) {
        const struct verb_quota quota = {given_or(e->quota_bytes, has->quota_bytes),
                                         given_or(e->quota_messages, has->quota_messages)};
        TRY(verb_user_quota_set(v, &row, quota));
    }
    if ((changes & CHANGE_DISABLED) != 0) {
        TRY(verb_user_disabled_set(v, &row, e->disabled.value != 0));
    }
    if ((changes & CHANGE_SOURCE) != 0) {
        TRY(source_update(v, job, found, has));
    }
    verb_progress_add(&job->progress, 1);
    return OK;
}

static enum err users_update(struct verb *v, struct verb_import *job)
{
    return verb_parallel(v, verb_import_threads(job), job->set.n_entries, user_update, job);
}

/* --- login names --- */

static enum err login_names_write(struct verb *v, size_t i, void *user)
{
    struct verb_import *job = user;
    const struct import_entry *e = import_entry_at(&job->set, i);
    char *name;
    if ((verb_import_changes(job, i) & CHANGES_OF_LOGINS) == 0) {
        return OK;
    }
    TRY(stored_name(v, job, e, &name));
    TRY(verb_login_names_set(v, name, (struct verb_texts){e->login_names.items, e->login_names.n}));
    verb_progress_add(&job->progress, 1);
    return OK;
}

static enum err logins_write(struct verb *v, struct verb_import *job)
{
    return verb_parallel(v, VERB_CALLERS, job->set.n_entries, login_names_write, job);
}

/* --- aliases --- */

static enum err alias_write(struct verb *v, size_t i, void *user)
{
    struct verb_import *job = user;
    const struct import_entry *e = import_entry_at(&job->set, i);
    Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
    SCOPED_BUF(words, TARGETS_BYTES_MAX);
    if ((verb_import_changes(job, i) & (CHANGE_ALIAS_NEW | CHANGE_TARGETS)) == 0) {
        return OK;
    }
    if (mail_address_is_whole_domain(e->targets[0])) {
        TRY(verb_require(v, FEATURE_RECIPIENTS));
    }
    TRY(stored_name(v, job, e, &op.address));
    for (op.targets = e->targets; op.n_targets < e->n_targets; op.n_targets++) {
        TRY(buf_printf(&words, "%s ", e->targets[op.n_targets]));
    }
    verb_audit(v, op.address, arena_slice_str(&v->arena, slice_str(job->found[i].old_targets)),
               arena_slice_str(&v->arena, slice_trim(buf_slice(&words))));
    enum err written = verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_ALIAS_SET, &op.base, NULL);
    TRY(verb_tenant_refusal(v, written, op.address, (struct verb_growth){.aliases = 1}));
    verb_progress_add(&job->progress, 1);
    return OK;
}

static enum err aliases_write(struct verb *v, struct verb_import *job)
{
    return verb_parallel(v, VERB_CALLERS, job->set.n_entries, alias_write, job);
}

/* --- lists of senders --- */

static enum err lists_write(struct verb *v, size_t i, void *user)
{
    struct verb_import *job = user;
    const struct import_entry *e = import_entry_at(&job->set, i);
    char *name;
    if ((verb_import_changes(job, i) & CHANGE_SENDERS) == 0) {
        return OK;
    }
    const struct verb_senders given = {verb_set_of(e->blocked.items, e->blocked.n),
                                       verb_set_of(e->allowed.items, e->allowed.n)};
    TRY(stored_name(v, job, e, &name));
    TRY(verb_senders_change(v, name, job->update ? verb_senders_put : verb_senders_add_new, &given));
    verb_progress_add(&job->progress, 1);
    return OK;
}

static enum err senders_write(struct verb *v, struct verb_import *job)
{
    return verb_parallel(v, VERB_CALLERS, job->set.n_entries, lists_write, job);
}

/* --- vacation replies --- */

static enum err vacation_write(struct verb *v, size_t i, void *user)
{
    struct verb_import *job = user;
    const struct import_entry *e = import_entry_at(&job->set, i);
    char *name;
    if ((verb_import_changes(job, i) & CHANGE_VACATION) == 0) {
        return OK;
    }
    TRY(stored_name(v, job, e, &name));
    TRY(verb_vacation_import(v, name, e->vacation, job->update));
    verb_progress_add(&job->progress, 1);
    return OK;
}

static enum err vacations_write(struct verb *v, struct verb_import *job)
{
    return verb_parallel(v, VERB_CALLERS, job->set.n_entries, vacation_write, job);
}

enum err verb_import_apply(struct verb *v, struct verb_import *job)
{
    static const struct {
        const char *what;
        unsigned changes;
        enum err (*run)(struct verb *v, struct verb_import *job);
    } stages[] = {{"domains added", 0, domains_make},
                  {"users added", CHANGE_USER_NEW, users_make},
                  {"users updated", CHANGES_OF_ACCOUNT, users_update},
                  {"users given login names", CHANGES_OF_LOGINS, logins_write},
                  {"aliases set", CHANGE_ALIAS_NEW | CHANGE_TARGETS, aliases_write},
                  {"lists of senders set", CHANGE_SENDERS, senders_write},
                  {"vacation replies set", CHANGE_VACATION, vacations_write},
                  {"missing users disabled", 0, verb_import_missing_disable}};
    for (size_t i = 0; i < sizeof(stages) / sizeof(stages[0]); i++) {
        job->progress = verb_progress_begin(v, stages[i].what, changes_count(job, stages[i].changes));
        enum err e = stages[i].run(v, job);
        verb_progress_end(&job->progress);
        TRY(e);
    }
    return OK;
}
