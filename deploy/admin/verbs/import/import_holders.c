/* Which user each entry means, and what becomes of the other users of the file's domains.
 *
 * An entry means the user who has its address, unless both have ids that differ. An id counts within its domain, since
 * panels number their customers' users alike. It leads to a user at another address only if no other holder and no
 * other entry has it.
 *
 * Panels give the id of a deleted user to the next one. So an id leads to another address only together with the text
 * of the password, and a user who was missing from an earlier file needs that text and its own address.
 *
 * A staff list identifies people by their addresses. Its id only protects a user for whom a panel has stored another
 * one: that user is left unchanged. */
#include "deploy/admin/verbs/import/import.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/batch.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/users/change.h"
#include "proto/base/hash.h"
#include "proto/message/mail_address.h"

struct verb_import_holder *verb_import_holder_at(const struct verb_import *job, size_t i)
{
    void *h;
    memcpy(&h, job->holders.list.base + i * sizeof(h), sizeof(h));
    return h;
}

static uint64_t text_hash(const char *text)
{
    return hash_table_key(text, strlen(text));
}

struct verb_import_holder *verb_import_holder_find(const struct verb_import *job, const char *address)
{
    for (struct hmap_node *n = hmap_first(&job->holders.by_address, text_hash(address)); n != NULL; n = hmap_next(n)) {
        struct verb_import_holder *h = HMAP_ENTRY(n, struct verb_import_holder, by_address);
        if (strcmp(h->address, address) == 0) {
            return h;
        }
    }
    return NULL;
}

struct verb_import_holder *verb_import_holder_by_id(const struct verb_import *job, const struct import_domain *d,
                                                    const char *id, bool was_missing)
{
    for (struct hmap_node *n = hmap_first(&job->holders.by_id, text_hash(id) + d->index); n != NULL; n = hmap_next(n)) {
        struct verb_import_holder *h = HMAP_ENTRY(n, struct verb_import_holder, by_id);
        if (h->domain == d && h->was_missing == was_missing && strcmp(h->id, id) == 0) {
            return h;
        }
    }
    return NULL;
}

const struct import_entry *verb_import_entry_of_user(const struct verb_import *job, const char *address)
{
    const struct verb_import_holder *h = verb_import_holder_find(job, address);
    if (h != NULL && h->leaves) {
        return h->moves_to;
    }
    return import_entry_find(&job->set, address);
}

/* --- the directory --- */

struct listing {
    struct verb_import *job;
    const struct import_domain *domain;
};

/* An address that the file has only as an alias is no user there. One with a bad line may be. */
static bool is_user_entry(const struct import_entry *e)
{
    return e->password != NULL || e->named || e->bad;
}

static enum err holder_add(const struct listing *l, const Pb__DirectoryItem *user, const char *address,
                           struct import_entry *successor)
{
    struct verb_import_holders *all = &l->job->holders;
    struct arena *arena = &l->job->set.arena;
    const struct verb_import_holder made = {.address = arena_strdup(arena, address),
                                            .name = arena_strdup(arena, user->name),
                                            .id = arena_strdup(arena, user->import_id),
                                            .domain = l->domain,
                                            .shard = {user->shard},
                                            .account = {user->account},
                                            .successor = successor,
                                            .becomes_alias = successor != NULL && !is_user_entry(successor),
                                            .was_missing = user->import_missing};
    struct verb_import_holder *h = arena_dup(arena, &made, sizeof(made));
    if (h == NULL || h->address == NULL || h->name == NULL || h->id == NULL) {
        return ERR_NOMEM;
    }
    TRY(buf_append(&all->list, &h, sizeof(void *)));
    all->n++;
    TRY(hmap_insert(&all->by_address, &h->by_address, text_hash(h->address)));
    struct verb_import_holder *namesake = verb_import_holder_by_id(l->job, h->domain, h->id, h->was_missing);
    if (namesake != NULL) {
        namesake->n_claims++;
    } else if (h->id[0] != '\0') {
        TRY(hmap_insert(&all->by_id, &h->by_id, text_hash(h->id) + h->domain->index));
    }
    return OK;
}

static void user_give(struct verb_import *job, const struct import_entry *e, struct shard_id shard,
                      struct account_id account)
{
    job->found[e->index].shard = shard;
    job->found[e->index].account = account;
}

static unsigned id_compare(const struct import_entry *e, const char *has)
{
    if (!e->bad && e->staff_id != NULL && has[0] != '\0' && strcmp(e->staff_id, has) != 0) {
        return CHANGE_HOLDER;
    }
    if (e->bad || e->id == NULL || strcmp(e->id, has) == 0) {
        return 0;
    }
    if (strcmp(e->id, IMPORT_NO_ID) == 0) {
        return has[0] == '\0' ? 0 : CHANGE_ID;
    }
    return has[0] == '\0' ? CHANGE_ID_NEW : CHANGE_HOLDER;
}

/* An entry without a password, as for a domain that is switched off, leaves the question open. */
static enum err missing_recognise(struct verb *v, struct verb_import *job, const struct import_entry *e,
                                  const Pb__DirectoryItem *item, unsigned *io_change)
{
    enum digest_match match;
    TRY(verb_import_password_match(v, job, e, (struct shard_id){item->shard}, (struct account_id){item->account},
                                   &match));
    job->found[e->index].unrecognised = match == DIGEST_UNKNOWN || (match == DIGEST_OTHER && !job->follows);
    if (match != DIGEST_SAME) {
        *io_change = CHANGE_HOLDER;
    } else if (e->password != NULL || (e->id != NULL && strcmp(e->id, IMPORT_NO_ID) == 0)) {
        *io_change = CHANGE_ID;
    }
    return OK;
}

static enum err user_compare(struct verb *v, const struct listing *l, const Pb__DirectoryItem *item,
                             struct import_entry *e)
{
    struct verb_import *job = l->job;
    struct verb_import_found *found = &job->found[e->index];
    unsigned change = job->has_ids ? id_compare(e, item->import_id) : 0;
    found->cut = change == CHANGE_HOLDER && e->unended && slice_istarts_with(slice_str(item->import_id), e->id);
    if (item->import_missing && change != CHANGE_HOLDER && !e->bad) {
        TRY(missing_recognise(v, job, e, item, &change));
    }
    if (change == CHANGE_HOLDER && job->follows && !found->cut && !found->unrecognised) {
        return holder_add(l, item, e->address, e);
    }
    found->changes |= change;
    user_give(job, e, (struct shard_id){item->shard}, (struct account_id){item->account});
    return OK;
}

static enum err user_visit(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    const struct listing *l = user;
    struct verb_import *job = l->job;
    const char *address;
    TRY(import_address_fold(&v->arena, slice_str(item->name), &address));
    struct import_entry *e = import_entry_find(&job->set, address);
    job->counts.users++;
    if (e != NULL && is_user_entry(e)) {
        return user_compare(v, l, item, e);
    }
    if (e != NULL && e->n_targets > 0 && job->prune && job->disable_missing && !verb_import_names_itself(v, e)) {
        return holder_add(l, item, address, e);
    }
    if (e != NULL) {
        user_give(job, e, (struct shard_id){item->shard}, (struct account_id){item->account});
    }
    if (job->disable_missing || job->follows) {
        return holder_add(l, item, address, NULL);
    }
    return OK;
}

/* --- their accounts --- */

static enum err holder_visit(struct verb *v, size_t i, const Pb__ReadAccountResult *account, void *user)
{
    struct verb_import *job = user;
    struct verb_import_holder *h = verb_import_holder_at(job, i);
    struct verb_import_attempt attempt;
    const Pb__Remote *r = account->remote;
    h->exists = true;
    h->enabled = !account->disabled;
    h->remote = r != NULL && (r->remote || r->frozen) && r->source[0] != '\0';
    h->renaming = job->follows && job->has_ids && verb_import_is_renaming(v, h->name, account);
    if (!h->enabled || !job->disable_missing || h->successor != NULL) { /* a rename has its own check */
        return OK;
    }
    verb_import_attempt_begin(v, job, &attempt);
    enum err e = verb_administrator_guard(v, "disable_missing", h->name);
    return verb_import_attempt_end(v, &attempt, e, 0, h->address, &h->refused);
}

static enum err holders_read(struct verb *v, struct verb_import *job)
{
    const struct verb_batch_reader reader = {.threads = VERB_CALLERS, .user = job, .visit = holder_visit};
    struct verb_batch_item *items = arena_calloc(&job->set.arena, job->holders.n + 1, sizeof(*items));
    TRY_ALLOC(items);
    for (size_t i = 0; i < job->holders.n; i++) {
        const struct verb_import_holder *h = verb_import_holder_at(job, i);
        items[i] = (struct verb_batch_item){h->shard, h->account, i};
    }
    return verb_batch_read(v, &reader, items, job->holders.n);
}

/* --- who goes where --- */

static void ids_match(struct verb_import *job)
{
    for (size_t i = 0; i < job->set.n_entries && job->follows && job->holders.by_id.count > 0; i++) {
        struct import_entry *e = import_entry_at(&job->set, i);
        if (e->id == NULL) {
            continue;
        }
        struct verb_import_holder *h = verb_import_holder_by_id(job, e->domain, e->id, false);
        if (h == NULL) {
            h = verb_import_holder_by_id(job, e->domain, e->id, true);
        }
        if (h != NULL) {
            h->moves_to = e;
            h->n_claims++;
        }
    }
}

/* A name without an account has no mail to keep from anybody. */
static void reservation_pass_on(struct verb_import *job, struct verb_import_holder *h)
{
    if (h->successor != NULL) {
        user_give(job, h->successor, h->shard, h->account);
        job->found[h->successor->index].changes |= h->becomes_alias ? 0 : CHANGE_ID;
    }
    h->successor = NULL;
}

/* Sets *out_why only if the holder may not be the person at `moves_to`. */
static enum err move_doubt(struct verb *v, const struct verb_import *job, const struct verb_import_holder *h,
                           const struct phrase **out_why)
{
    enum digest_match match;
    char *to;
    TRY(verb_import_stored_name(v, job, h->moves_to, &to));
    const char *displaced = verb_import_former_name(&v->arena, to, h->account);
    TRY_ALLOC(displaced);
    if (h->was_missing && !verb_name_same(v, displaced, h->name)) {
        *out_why = PHRASE("import.cause_was_missing", "who was missing from an earlier import");
        return OK;
    }
    TRY(verb_import_password_match(v, job, h->moves_to, h->shard, h->account, &match));
    if (match != DIGEST_SAME || h->moves_to->password == NULL) {
        *out_why = PHRASE("import.cause_password_entry", "but not the same password entry");
    }
    return OK;
}

static enum err move_check(struct verb *v, struct verb_import *job, struct verb_import_holder *h)
{
    const struct import_entry *e = h->moves_to;
    const struct phrase *why = NULL;
    if (e == NULL || e == h->successor || !h->exists || h->n_claims != 1 || job->found[e->index].account.v != 0) {
        h->moves_to = NULL;
        return OK;
    }
    arena_reset(&v->arena);
    TRY(move_doubt(v, job, h, &why));
    if (why == NULL) {
        return OK;
    }
    h->moves_to = NULL;
    return import_note(&job->set, e->line,
                       CODED("import.id_not_taken address holder reason",
                             "%s has the id of %s, %p, so it does not take over that mailbox"),
                       e->address, h->address, NESTED(why));
}

enum err verb_import_holders_place(struct verb *v, struct verb_import *job)
{
    for (size_t i = 0; i < job->holders.n; i++) {
        if (!verb_import_holder_at(job, i)->exists) {
            reservation_pass_on(job, verb_import_holder_at(job, i));
        }
    }
    for (size_t i = 0; i < job->holders.n; i++) {
        struct verb_import_holder *h = verb_import_holder_at(job, i);
        TRY(move_check(v, job, h));
        if (h->moves_to != NULL) {
            user_give(job, h->moves_to, h->shard, h->account);
            job->found[h->moves_to->index].comes = h;
        }
        if (h->successor != NULL) { /* the directory knows it only after the rename */
            job->found[h->successor->index].former = FORMER_OTHER;
        }
        h->leaves = h->moves_to != NULL || h->successor != NULL;
    }
    return OK;
}

enum err verb_import_users_find(struct verb *v, struct verb_import *job)
{
    hmap_fini(&job->holders.by_address);
    hmap_fini(&job->holders.by_id);
    hmap_init(&job->holders.by_address);
    hmap_init(&job->holders.by_id);
    buf_reset(&job->holders.list);
    job->holders.n = 0;
    for (size_t i = 0; i < job->set.n_domains; i++) {
        struct listing l = {job, import_domain_at(&job->set, i)};
        arena_reset(&v->arena);
        if (job->domains[i].stored != NULL) {
            TRY(verb_list_visit_imports(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, job->domains[i].stored, user_visit,
                                        &l));
        }
    }
    TRY(holders_read(v, job));
    ids_match(job);
    return OK;
}

/* --- who cannot go --- */

static enum err entry_block(struct verb_import *job, struct import_entry *e, const struct verb_import_holder *h,
                            const struct phrase *why)
{
    if (e == NULL || e->bad) {
        return OK;
    }
    e->bad = true;
    return import_go_on(import_bad(&job->set, e->line,
                                   CODED("import.awaits_rename address holder reason",
                                         "%s cannot be imported until the mailbox of %s is renamed, %p"),
                                   e->address, h->address, NESTED(why)));
}

/* Whoever was to come to its address stays too, and so on. */
static enum err holder_keep(struct verb_import *job, struct verb_import_holder *h, const struct phrase *why)
{
    for (; h != NULL && h->leaves;
         why = PHRASE("import.cause_other_problem", "but another problem prevents that rename")) {
        h->leaves = false;
        TRY(entry_block(job, h->moves_to, h, why));
        TRY(entry_block(job, h->successor, h, why));
        h = h->successor == NULL ? NULL : job->found[h->successor->index].comes;
    }
    return OK;
}

static enum err holder_check(struct verb_import *job, struct verb_import_holder *h)
{
    if (h->remote) {
        return holder_keep(
            job, h, PHRASE("import.cause_switch", "and that rename must wait for `pillarbox ctl account switch`"));
    }
    const struct import_entry *reason = h->moves_to != NULL ? h->moves_to : h->successor;
    if (job->renames_done || h->refused || (reason != NULL && reason->bad)) {
        return holder_keep(job, h, PHRASE("import.cause_other_problem", "but another problem prevents that rename"));
    }
    return OK;
}

static bool is_missing(const struct verb_import *job, const struct verb_import_holder *h)
{
    return job->disable_missing && h->enabled && !h->refused && h->successor == NULL && h->moves_to == NULL;
}

static const struct phrase *displacement_cause(const struct verb_import_holder *h)
{
    if (h->becomes_alias) {
        return PHRASE("import.cause_becomes_alias", "becomes an alias");
    }
    if (id_compare(h->successor, h->id) == CHANGE_HOLDER) {
        return PHRASE("import.cause_other_id", "has another id");
    }
    return PHRASE("import.cause_returned", "was missing from an earlier import, and now has a different password");
}

static enum err holder_count(struct verb_import *job, const struct verb_import_holder *h)
{
    struct verb_import_counts *c = &job->counts;
    const bool disabled = job->disable_missing && h->enabled && !h->refused && !h->leaves;
    c->users_disabled += disabled;
    c->users_missing += is_missing(job, h);
    if ((h->leaves || disabled) && !is_missing(job, h)) {
        *(h->becomes_alias && h->moves_to == NULL ? &c->users_to_alias : &c->ids_changed) += 1;
    }
    if (!h->leaves) {
        return OK;
    }
    if (h->moves_to != NULL) {
        c->users_renamed++;
        return import_note(&job->set, h->moves_to->line,
                           CODED("import.renamed address holder", "%s has the id of %s, so that user is renamed"),
                           h->moves_to->address, h->address);
    }
    c->users_displaced++;
    const char *former = verb_import_former_name(&job->set.arena, h->name, h->account);
    TRY_ALLOC(former);
    return import_note(
        &job->set, h->successor->line,
        CODED("import.displaced address reason former", "%s %p; its mailbox is disabled, and kept as %s"), h->address,
        NESTED(displacement_cause(h)), former);
}

enum err verb_import_holders_decide(struct verb_import *job)
{
    /* The second pass finds the displaced holders whose successors the first one has made bad. */
    for (size_t i = 0; i < 2 * job->holders.n; i++) {
        TRY(holder_check(job, verb_import_holder_at(job, i % job->holders.n)));
    }
    for (size_t i = 0; i < job->holders.n; i++) {
        TRY(holder_count(job, verb_import_holder_at(job, i)));
    }
    return OK;
}

/* --- disabling --- */

enum err verb_import_holder_disable(struct verb *v, const struct verb_import_holder *h)
{
    const Pb__ReadAccountResult *has;
    TRY(verb_account_read(v, h->shard, h->account, &has));
    if (has->disabled) {
        return OK;
    }
    return verb_user_disabled_set(v, &(struct verb_user_row){h->name, h->shard, h->account, has}, true);
}

static enum err missing_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    Pb__ImportId *made = user;
    if (op->setting->import_id != NULL) {
        made->text = op->setting->import_id->text;
    }
    made->missing = true;
    op->setting->import_id = made;
    verb_audit(v, op->setting->name, "missing=no", "missing=yes");
    return OK;
}

enum err verb_import_missing_mark(struct verb *v, const struct verb_import_holder *h)
{
    Pb__ImportId made = PB__IMPORT_ID__INIT;
    if (h->was_missing) {
        return OK;
    }
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_IMPORT_ID, h->name, missing_edit, &made);
}

/* Users who are disabled already get the mark too. Without `prune` and ids, whoever comes back is the same user. */
static enum err missing_write(struct verb *v, struct verb_import *job, const struct verb_import_holder *h)
{
    if (job->disable_missing && h->exists && !h->refused && h->moves_to == NULL && (job->prune || h->id[0] != '\0')) {
        TRY(verb_import_missing_mark(v, h));
    }
    if (!is_missing(job, h)) {
        return OK;
    }
    verb_progress_add(&job->progress, 1);
    return verb_import_holder_disable(v, h);
}

static enum err missing_disable(struct verb *v, size_t i, void *user)
{
    struct verb_import *job = user;
    struct verb_import_holder *h = verb_import_holder_at(job, i);
    struct verb_import_attempt attempt;
    verb_import_attempt_begin(v, job, &attempt);
    enum err e = missing_write(v, job, h);
    return verb_import_attempt_end(v, &attempt, e, 0, h->address, &h->refused);
}

enum err verb_import_missing_disable(struct verb *v, struct verb_import *job)
{
    job->progress.total = job->counts.users_missing;
    return verb_parallel(v, VERB_CALLERS, job->holders.n, missing_disable, job);
}
