/* Makes the changes of an import's plan. */
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/import/import.h"
#include "deploy/admin/verbs/transition/left_address.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/users/change.h"

#include <inttypes.h>
#include <stdlib.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/users/senders.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/users/vacation.h"
#include "deploy/admin/verbs/accounts/batch.h"
#include "deploy/admin/verbs/accounts/default_namespace.h"
#include "deploy/admin/verbs/users/left_rights.h"
#include "deploy/admin/verbs/accounts/quota.h"
#include "deploy/admin/verbs/accounts/removed.h"
#include "deploy/admin/verbs/users/restrictions.h"
#include "frontend/auth/credentials_hash.h"
#include "proto/base/minmax.h"
#include "proto/message/mail_address.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/domains/add.h"
#include "deploy/admin/verbs/tenants/add_pending.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/users/properties.h"
#include "deploy/admin/verbs/aliases/alias_store.h"
#include "deploy/admin/verbs/accounts/uidvalidity_floor.h"

#define CHANGES_OF_PASSWORD (CHANGE_PASSWORD | CHANGE_HASH | CHANGE_DIGEST)

extern VERB(domain_add);

struct new_user {
    struct import_entry *entry;
    char *hash; /* of a clear password: one of the round's */
};

/* Clear passwords are hashed and written a round at a time, so that a run that is ended loses few hashes. */
struct round {
    struct verb_import *job;
    size_t n, n_reserved, n_clear;
    size_t first;              /* of the users that are being made */
    struct new_user *users;    /* whose names are free */
    struct new_user *reserved; /* the directory has their names already */
    struct new_user *clear;    /* of both */
    char (*hashes)[HASH_TEXT_BYTES_MAX];
};

/* It has `run`, or `write` for each entry that has one of the changes or properties. */
struct stage {
    const char *what;
    unsigned changes, properties;
    enum err (*run)(struct verb *v, struct verb_import *job);
    enum err (*write)(struct verb *v, struct verb_import *job, const struct import_entry *e, char *name);
};

static bool is_due(const struct verb_import *job, size_t i, const struct stage *stage)
{
    return (verb_import_changes(job, i) & stage->changes) != 0 ||
           (verb_import_properties(job, i) & stage->properties) != 0;
}

static size_t due_count(const struct verb_import *job, const struct stage *stage)
{
    size_t n = 0;
    for (size_t i = 0; i < job->set.n_entries; i++) {
        n += is_due(job, i, stage);
    }
    return n;
}

static struct verb_quota quota_or(const struct import_entry *e, struct verb_quota otherwise)
{
    const struct property_value bytes = e->values[PROPERTY_QUOTA];
    const struct property_value messages = e->values[PROPERTY_MESSAGES];
    return (struct verb_quota){bytes.n > 0 ? bytes.number : otherwise.bytes,
                               messages.n > 0 ? messages.number : otherwise.messages};
}

/* --- domains --- */

static enum err pending_make(struct verb *v, struct verb_import *job, const char *name, const char **out_stored)
{
    TRY(verb_domain_add_pending(v, name, true));
    TRY(verb_domain_find(v, name, &name));
    *out_stored = arena_strdup(&job->set.arena, name);
    return *out_stored == NULL ? ERR_NOMEM : OK;
}

static void domain_leave_out(struct verb_import *job, const struct import_domain *d)
{
    job->domains[d->index].create = false;
    for (size_t i = 0; i < job->set.n_entries; i++) {
        struct import_entry *e = import_entry_at(&job->set, i);
        e->bad = e->bad || e->domain == d;
    }
}

static enum err domains_make(struct verb *v, struct verb_import *job)
{
    for (size_t i = 0; i < job->set.n_domains; i++) {
        const struct import_domain *d = import_domain_at(&job->set, i);
        struct verb_import_attempt attempt;
        bool refused = false;
        if (!job->domains[i].create) {
            continue;
        }
        arena_reset(&v->arena);
        job->domains[i].stored = d->name;
        verb_import_attempt_begin(v, job, &attempt);
        enum err e =
            job->pending ? pending_make(v, job, d->name, &job->domains[i].stored) : verb_domain_add(v, d->name, true);
        TRY(verb_import_attempt_end(v, &attempt, e, d->line, d->name, &refused));
        if (refused) {
            domain_leave_out(job, d);
        }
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
    return quota_or(e, job->domains[e->domain->index].quota);
}

static enum err row_fill(struct verb *v, struct verb_import *job, const struct new_user *u, Pb__OpAccountCreate *io_row)
{
    const struct import_entry *e = u->entry;
    TRY(verb_import_credentials(v, job, e, u->hash, &io_row->credentials));
    if (job->source != NULL && verb_import_may_get_source(job, e)) {
        io_row->source = (char *)(uintptr_t)job->source;
    }
    io_row->credentials->disabled = e->values[PROPERTY_DISABLED].number != 0;
    verb_progress_add(&job->progress, !e->clear); /* the others were counted when they were hashed */
    return OK;
}

static enum err user_name(struct verb *v, size_t i, void *user, char **out)
{
    const struct round *r = user;
    return verb_import_stored_name(v, r->job, r->users[r->first + i].entry, out);
}

static struct verb_quota user_quota(size_t i, void *user)
{
    const struct round *r = user;
    return verb_import_new_quota(r->job, r->users[r->first + i].entry);
}

static enum err user_row(struct verb *v, size_t i, void *user, Pb__OpAccountCreate *io_row)
{
    const struct round *r = user;
    return row_fill(v, r->job, &r->users[r->first + i], io_row);
}

static const char *user_reserve(struct verb *v, size_t i, void *user)
{
    const struct round *r = user;
    const struct import_entry *e = r->users[r->first + i].entry;
    const char *replaced = r->job->found[e->index].replaced;
    if (replaced != NULL) {
        verb_audit(v, e->address, replaced, "");
    }
    return r->job->has_ids && e->id != NULL && strcmp(e->id, IMPORT_NO_ID) != 0 ? e->id : "";
}

static struct verb_batch_maker user_maker(struct round *r, uint32_t threads)
{
    return (struct verb_batch_maker){.threads = threads,
                                     .user = r,
                                     .name = user_name,
                                     .quota = user_quota,
                                     .row = user_row,
                                     .reserve = user_reserve,
                                     .replaces_aliases = r->job->follows && r->job->has_ids};
}

/* A refusal concerns a whole batch. So the users are tried in ever smaller groups, until one is refused alone. */
static enum err free_names_make(struct verb *v, struct round *r)
{
    const struct verb_batch_maker maker = user_maker(r, VERB_CALLERS);
    size_t n = r->n;
    for (r->first = 0; r->first < r->n; n = size_min(n, r->n - r->first)) {
        struct import_entry *e = r->users[r->first].entry;
        struct verb_import_attempt attempt;
        bool refused = false;
        verb_import_attempt_begin(v, r->job, &attempt);
        enum err made = verb_batch_make(v, &maker, n);
        TRY(verb_import_attempt_end(v, &attempt, made, e->line, n == 1 ? e->address : NULL, &refused));
        if (refused && n > 1) {
            n /= 2;
            continue;
        }
        e->bad = refused;
        r->first += n;
        n = refused ? 1 : 2 * n;
    }
    return OK;
}

/* The name may be that of an account whose removal was cut short: a batch would pass over it in silence, and this fails
 * with ERR_EXISTS. */
static enum err reserved_make(struct verb *v, const struct round *r, size_t i)
{
    const struct verb_import_found *found = &r->job->found[r->reserved[i].entry->index];
    Pb__OpAccountCreate row = PB__OP_ACCOUNT_CREATE__INIT;
    const struct verb_quota quota = verb_import_new_quota(r->job, r->reserved[i].entry);
    row.account = found->account.v;
    row.quota_bytes = quota.bytes;
    row.quota_messages = quota.messages;
    TRY(verb_import_stored_name(v, r->job, r->reserved[i].entry, &row.name));
    TRY(verb_import_reservation_check(v, r->job, r->reserved[i].entry, row.name));
    TRY(verb_quota_reserved(v, row.name, found->account, &row.quota_bytes));
    TRY(row_fill(v, r->job, &r->reserved[i], &row));
    TRY(verb_namespace_inherit(v, NULL, &row));
    TRY(verb_uidvalidity_floor_get(v, row.name, found->account, &row.uidvalidity_floor));
    verb_batch_audit(v, &row);
    return verb_call(v, found->shard, found->account, rpc_account_create(&row));
}

static enum err reserved_try(struct verb *v, size_t i, void *user)
{
    const struct round *r = user;
    struct import_entry *e = r->reserved[i].entry;
    struct verb_import_attempt attempt;
    verb_import_attempt_begin(v, r->job, &attempt);
    enum err made = reserved_make(v, r, i);
    return verb_import_attempt_end(v, &attempt, made, e->line, e->address, &e->bad);
}

static enum err round_run(struct verb *v, struct round *r)
{
    TRY(verb_parallel(v, verb_hashing_threads(), r->n_clear, clear_hash, r));
    TRY(verb_parallel(v, VERB_CALLERS, r->n_reserved, reserved_try, r));
    TRY(free_names_make(v, r));
    r->n = r->n_reserved = r->n_clear = 0;
    return OK;
}

static void round_add(struct round *r, struct import_entry *e)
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

/* The entries are of one domain, and share what is found. */
static enum err domain_rights_check(struct verb *v, struct verb_import *job, struct import_entry *const *entries,
                                    size_t n)
{
    uint64_t *ids = arena_calloc(&job->set.arena, n, sizeof(*ids));
    const struct import_domain *d = entries[0]->domain;
    struct verb_import_attempt attempt;
    bool refused = false;
    TRY_ALLOC(ids);
    for (size_t i = 0; i < n; i++) {
        ids[i] = job->found[entries[i]->index].account.v;
    }
    verb_import_attempt_begin(v, job, &attempt);
    enum err e = verb_left_rights_check(v, job->domains[d->index].stored, ids, n);
    TRY(verb_import_attempt_end(v, &attempt, e, entries[0]->line, entries[0]->address, &refused));
    for (size_t i = 0; i < n; i++) {
        entries[i]->bad = refused;
    }
    return OK;
}

static int by_domain(const void *a, const void *b)
{
    const size_t x = (*(struct import_entry *const *)a)->domain->index;
    const size_t y = (*(struct import_entry *const *)b)->domain->index;
    return (x > y) - (x < y);
}

/* Each domain that has reserved names is searched once, for all of them. */
static enum err reserved_rights_check(struct verb *v, struct verb_import *job, size_t n_max)
{
    struct import_entry **reserved = arena_calloc(&job->set.arena, n_max + 1, sizeof(struct import_entry *));
    size_t n = 0;
    TRY_ALLOC(reserved);
    for (size_t i = 0; i < job->set.n_entries; i++) {
        if ((verb_import_changes(job, i) & CHANGE_USER_NEW) != 0 && job->found[i].account.v != 0) {
            reserved[n++] = import_entry_at(&job->set, i);
        }
    }
    qsort(reserved, n, sizeof(struct import_entry *), by_domain);
    for (size_t first = 0, i = 1; i <= n; i++) {
        if (i == n || reserved[i]->domain != reserved[first]->domain) {
            TRY(domain_rights_check(v, job, reserved + first, i - first));
            first = i;
        }
    }
    return OK;
}

static enum err predecessor_end(struct verb *v, struct shard_id, const Pb__RemovedAccount *removed, void *user)
{
    const struct verb_import *job = user;
    const char *address;
    TRY(import_address_fold(&v->arena, slice_str(removed->name), &address));
    const struct import_entry *e = import_entry_find(&job->set, address);
    if (e == NULL || (verb_import_changes(job, e->index) & CHANGE_USER_NEW) == 0) {
        return OK;
    }
    return store_optional(verb_transition_take_address(v, removed->name, VERB_FUTURE_ACCOUNT));
}

static enum err marked_predecessors_end(struct verb *v, const char **addresses, size_t n)
{
    VERB_OWN_ARENA(v);
    bool found[VERB_LEFT_ADDRESSES_MAX] = {false};
    for (size_t i = 0; i < n; i++) {
        char *stored;
        if (strstr(addresses[i], "xn--") != NULL) { /* Such a domain may be stored in Unicode. */
            TRY(verb_name(v, addresses[i], &stored));
            addresses[i] = stored;
        }
    }
    TRY(verb_left_addresses_find(v, addresses, n, found));
    for (size_t i = 0; i < n; i++) {
        if (found[i]) {
            TRY(store_optional(verb_transition_take_address(v, addresses[i], VERB_FUTURE_ACCOUNT)));
        }
    }
    return OK;
}

/* Only an address that a removed user has had can have something to end. The directory marks such addresses from
 * LEVEL_ENDED_GRANTS on. Below that level, the removed accounts are walked instead. */
static enum err predecessors_end(struct verb *v, struct verb_import *job)
{
    VERB_OWN_ARENA(v);
    const char *batch[VERB_LEFT_ADDRESSES_MAX];
    size_t n = 0;
    if (job->progress.total == 0) {
        return OK;
    }
    const enum err e = verb_require(v, FEATURE_ENDED_GRANTS);
    if (e == ERR_UNSUPPORTED) {
        return verb_removed_list(v, "", predecessor_end, job);
    }
    TRY(e);
    for (size_t i = 0; i < job->set.n_entries; i++) {
        if ((verb_import_changes(job, i) & CHANGE_USER_NEW) != 0) {
            batch[n++] = import_entry_at(&job->set, i)->address;
        }
        if (n == VERB_LEFT_ADDRESSES_MAX) {
            TRY(marked_predecessors_end(v, batch, n));
            n = 0;
        }
    }
    return marked_predecessors_end(v, batch, n);
}

static enum err users_make(struct verb *v, struct verb_import *job)
{
    struct arena *arena = &job->set.arena;
    const size_t n = job->progress.total;
    const size_t clear_max = (size_t)VERB_BATCH_MAX * verb_hashing_threads();
    struct round r = {.job = job,
                      .users = arena_calloc(arena, n + 1, sizeof(*r.users)),
                      .reserved = arena_calloc(arena, n + 1, sizeof(*r.reserved)),
                      .clear = arena_calloc(arena, clear_max, sizeof(*r.clear)),
                      .hashes = arena_calloc(arena, clear_max, sizeof(*r.hashes))};
    if (r.users == NULL || r.reserved == NULL || r.clear == NULL || r.hashes == NULL) {
        return ERR_NOMEM;
    }
    TRY(reserved_rights_check(v, job, n));
    TRY(predecessors_end(v, job));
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

/* --- access restrictions and other rules --- */

/* A setting needs only a reserved name, so a new user is restricted before the account exists. */
static enum err name_reserve(struct verb *v, struct verb_import *job, const struct import_entry *e, char *name)
{
    struct verb_import_found *found = &job->found[e->index];
    struct round r = {.job = job, .users = &(struct new_user){.entry = import_entry_at(&job->set, e->index)}};
    const struct verb_batch_maker maker = user_maker(&r, 1);
    if (found->account.v != 0) {
        return OK;
    }
    TRY(verb_batch_reserve(v, &maker, 1));
    return verb_account(v, name, &found->shard, &found->account);
}

static enum err restrictions_store(struct verb *v, struct verb_import *job, const struct import_entry *e, char *name)
{
    if (e->rules != NULL) {
        return verb_import_rules_write(v, job, e, name);
    }
    TRY(name_reserve(v, job, e, name));
    return verb_access_networks_set(v, name, e->networks);
}

/* If a restriction is refused, the later stages must not create or enable the user. */
static enum err restrictions_write(struct verb *v, struct verb_import *job, const struct import_entry *e, char *name)
{
    const enum err stored = restrictions_store(v, job, e, name);
    if (stored != OK) {
        import_entry_at(&job->set, e->index)->bad = true;
    }
    return stored;
}

static enum err restrictions_await(struct verb *v, struct verb_import *job)
{
    verb_import_rules_enforce(job);
    return verb_import_networks_await(v, job);
}

/* --- ids --- */

struct adoption {
    struct verb_import *job;
    const struct import_entry **entries;
};

static enum err adopter_name(struct verb *v, size_t i, void *user, char **out)
{
    const struct adoption *a = user;
    return verb_import_stored_name(v, a->job, a->entries[i], out);
}

static struct verb_quota adopter_quota(size_t i, void *user)
{
    const struct adoption *a = user;
    return verb_import_new_quota(a->job, a->entries[i]);
}

static const char *adopter_id(struct verb *v, size_t i, void *user)
{
    const struct adoption *a = user;
    (void)v;
    verb_progress_add(&a->job->progress, 1);
    return a->entries[i]->id;
}

static enum err ids_adopt(struct verb *v, struct verb_import *job)
{
    struct adoption a = {job, arena_calloc(&job->set.arena, job->progress.total + 1, sizeof(struct import_entry *))};
    const struct verb_batch_maker maker = {
        .threads = VERB_CALLERS, .user = &a, .name = adopter_name, .quota = adopter_quota, .reserve = adopter_id};
    size_t n = 0;
    TRY_ALLOC(a.entries);
    for (size_t i = 0; i < job->set.n_entries; i++) {
        if ((verb_import_changes(job, i) & CHANGE_ID_NEW) != 0) {
            a.entries[n++] = import_entry_at(&job->set, i);
        }
    }
    return verb_batch_reserve(v, &maker, n);
}

/* This ends the mark of a missing user. If the entry has no id, the user keeps its own. */
static enum err id_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const struct import_entry *e = user;
    Pb__ImportId *made = arena_alloc(&v->arena, sizeof(*made));
    TRY_ALLOC(made);
    pb__import_id__init(made);
    if (op->setting->import_id != NULL) {
        *made = *op->setting->import_id;
    }
    const char *before = arena_printf(&v->arena, "id=%s%s", made->text, made->missing ? " missing=yes" : "");
    if (e->id != NULL) {
        made->text = (char *)(uintptr_t)e->id;
    }
    made->missing = false;
    op->remove = made->text[0] == '\0' || strcmp(made->text, IMPORT_NO_ID) == 0;
    op->setting->import_id = made;
    verb_audit(v, op->setting->name, before, arena_printf(&v->arena, "id=%s", op->remove ? "" : made->text));
    return OK;
}

static enum err id_write(struct verb *v, struct verb_import *job, const struct import_entry *e, char *name)
{
    (void)job;
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_IMPORT_ID, name, id_edit, (void *)(uintptr_t)e);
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
    enum err e = verb_call(v, found->shard, found->account, rpc_remote_set(&op, NULL));
    if (e == ERR_NONEMPTY) {
        found->changes &= ~(unsigned)CHANGE_SOURCE;
        verb_warn(v, CODED("import.has_mail address", "%s " IMPORT_HAS_MAIL), verb_safe(&v->arena, has->name));
        return OK;
    }
    return e;
}

static enum err user_update(struct verb *v, struct verb_import *job, const struct import_entry *e, char *name)
{
    struct verb_import_found *found = &job->found[e->index];
    const unsigned changes = verb_import_changes(job, e->index);
    const unsigned properties = verb_import_properties(job, e->index);
    const Pb__ReadAccountResult *has;
    TRY(verb_account_read(v, found->shard, found->account, &has));
    const struct verb_user_row row = {name, found->shard, found->account, has};
    if ((changes & CHANGES_OF_PASSWORD) != 0) { /* first, while the version is the one that was read */
        TRY(verb_import_password_update(v, job, e, has));
    }
    if ((properties & PROPERTY_BIT(PROPERTY_DISABLED)) != 0) {
        TRY(verb_user_disabled_set(v, &row, e->values[PROPERTY_DISABLED].number != 0));
    }
    if ((changes & CHANGE_SOURCE) != 0) {
        TRY(source_update(v, job, found, has));
    }
    if ((properties & PROPERTIES_QUOTA) != 0) { /* last, since a tenant's limit may refuse it */
        TRY(verb_user_quota_set(v, &row, quota_or(e, (struct verb_quota){has->quota_bytes, has->quota_messages})));
    }
    return OK;
}

/* --- what else an entry has --- */

static enum err login_names_write(struct verb *v, struct verb_import *job, const struct import_entry *e, char *name)
{
    (void)job;
    return verb_properties_write(v, name, PROPERTY_BIT(PROPERTY_LOGIN_NAMES), e->values);
}

static enum err ordinary_write(struct verb *v, struct verb_import *job, const struct import_entry *e, char *name)
{
    return verb_properties_write(v, name, verb_import_properties(job, e->index) & PROPERTIES_ORDINARY, e->values);
}

static enum err alias_write(struct verb *v, struct verb_import *job, const struct import_entry *e, char *name)
{
    const struct verb_import_found *found = &job->found[e->index];
    Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
    if (mail_address_is_whole_domain(e->targets[0])) {
        TRY(verb_require(v, FEATURE_RECIPIENTS));
    }
    op.address = name;
    op.origin = PB__ALIAS_ORIGIN__ORIGIN_IMPORT;
    const struct verb_targets *old = (found->changes & CHANGE_ORIGIN) == 0 ? &found->old_targets : NULL;
    enum err written = verb_alias_store(v, op, old, &(struct verb_targets){e->targets, e->n_targets});
    return verb_tenant_refusal(v, written, name, (struct verb_growth){.aliases = 1});
}

static enum err senders_write(struct verb *v, struct verb_import *job, const struct import_entry *e, char *name)
{
    const struct verb_senders given = {verb_set_of(e->values[PROPERTY_BLOCKED].texts, e->values[PROPERTY_BLOCKED].n),
                                       verb_set_of(e->values[PROPERTY_ALLOWED].texts, e->values[PROPERTY_ALLOWED].n)};
    return verb_senders_change(v, name, job->update ? verb_senders_put : verb_senders_add_new, &given);
}

static enum err vacation_write(struct verb *v, struct verb_import *job, const struct import_entry *e, char *name)
{
    return verb_vacation_import(v, name, e->values[PROPERTY_VACATION].vacation, job->update);
}

/* --- stages --- */

bool verb_import_declares(struct verb *v, const void *document, enum verb_declared list, const char *name)
{
    const struct verb_import *job = document;
    const struct import_entry *e = NULL;
    if (list == VERB_DECLARED_ALIASES && import_address_fold(&v->arena, slice_str(name), &name) == OK) {
        e = import_entry_find(&job->set, name);
    }
    return e != NULL && e->n_targets > 0;
}

struct stage_run {
    struct verb_import *job;
    const struct stage *stage;
};

static enum err entry_write(struct verb *v, size_t i, void *user)
{
    const struct stage_run *r = user;
    const struct import_entry *e = import_entry_at(&r->job->set, i);
    struct verb_import_attempt attempt;
    char *name;
    if (!is_due(r->job, i, r->stage)) {
        return OK;
    }
    TRY(verb_import_stored_name(v, r->job, e, &name));
    verb_import_attempt_begin(v, r->job, &attempt);
    enum err written = r->stage->write(v, r->job, e, name);
    TRY(verb_import_attempt_end(v, &attempt, written, e->line, e->address, &r->job->found[i].refused));
    verb_progress_add(&r->job->progress, 1);
    return OK;
}

static enum err stage_run(struct verb *v, struct verb_import *job, const struct stage *stage)
{
    if (stage->run != NULL) {
        return stage->run(v, job);
    }
    if (job->progress.total == 0) {
        return OK;
    }
    const uint32_t threads = stage->write == user_update ? verb_import_threads(job) : VERB_CALLERS;
    return verb_parallel(v, threads, job->set.n_entries, entry_write, &(struct stage_run){job, stage});
}

enum err verb_import_apply(struct verb *v, struct verb_import *job)
{
    static const struct stage stages[] = {
        {"domains added", 0, .run = domains_make},
        {"ids adopted", CHANGE_ID_NEW, .run = ids_adopt},
        {"ids changed", CHANGE_ID, .write = id_write},
        {"names reserved", CHANGE_NAME_RESERVED, .write = name_reserve},
        {"users restricted", CHANGES_OF_NETWORKS | CHANGES_OF_RULES, .write = restrictions_write},
        {"restrictions in effect", 0, .run = restrictions_await},
        {"users added", CHANGE_USER_NEW, .run = users_make},
        {"aliases removed", 0, .run = verb_import_aliases_remove},
        {"users updated", CHANGES_OF_PASSWORD | CHANGE_SOURCE, PROPERTIES_IN_ACCOUNT, .write = user_update},
        {"users given login names", 0, PROPERTY_BIT(PROPERTY_LOGIN_NAMES), .write = login_names_write},
        {"users given properties", 0, PROPERTIES_ORDINARY & PROPERTIES_REPLACED, .write = ordinary_write},
        {"aliases set", CHANGE_ALIAS_NEW | CHANGE_TARGETS | CHANGE_ORIGIN, .write = alias_write},
        {"lists of senders set", 0, PROPERTIES_SENDERS, .write = senders_write},
        {"vacation replies set", 0, PROPERTY_BIT(PROPERTY_VACATION), .write = vacation_write},
        {"missing users disabled", 0, .run = verb_import_missing_disable}};
    for (size_t i = 0; i < sizeof(stages) / sizeof(stages[0]); i++) {
        job->progress = verb_progress_begin(v, stages[i].what, due_count(job, &stages[i]));
        enum err e = stage_run(v, job, &stages[i]);
        verb_progress_end(&job->progress);
        TRY(e);
    }
    return OK;
}
