/* Compares the aliases and forwards of the file's domains with the entries, and removes those that have ended. */
#include "deploy/admin/verbs/import/import.h"

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/aliases/shorter_name.h"
#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/users/leaver.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"
#include "deploy/admin/verbs/aliases/list_limit.h"
#include "proto/base/scope.h"

struct removal {
    char *name;
    const char *targets;
    Pb__AliasOrigin origin; /* that it must still have; ORIGIN_OTHER: any */
    uint32_t line;
};

static const char *targets_text(struct verb *v, struct verb_import *job, const Pb__DirectoryItem *item)
{
    const char *text = verb_targets_text(v, &(struct verb_targets){item->targets, item->n_targets});
    return text == NULL ? NULL : arena_strdup(&job->set.arena, text);
}

static bool targets_have(char *const *targets, size_t n, const char *address)
{
    for (size_t i = 0; i < n; i++) {
        if (slice_ieq_str(slice_str(targets[i]), address)) {
            return true;
        }
    }
    return false;
}

static enum err targets_keep(struct verb_import *job, const Pb__DirectoryItem *item, struct verb_targets *out)
{
    char **list = arena_calloc(&job->set.arena, item->n_targets, sizeof(*list));
    TRY_ALLOC(list);
    for (size_t i = 0; i < item->n_targets; i++) {
        list[i] = arena_strdup(&job->set.arena, item->targets[i]);
        TRY_ALLOC(list[i]);
    }
    *out = (struct verb_targets){list, item->n_targets};
    return OK;
}

static bool last_target_is_cut(const struct import_entry *e, const Pb__DirectoryItem *item)
{
    const char *last = e->targets[e->n_targets - 1];
    bool cut = false;
    for (size_t i = 0; i < item->n_targets && e->unended; i++) {
        cut = cut || slice_istarts_with(slice_str(item->targets[i]), last);
    }
    return cut && !targets_have(item->targets, item->n_targets, last);
}

/* A forward that no import has written is the user's own, unless it leads where a row that is not active does. */
static bool is_own_forward(struct verb *v, const struct import_entry *e, const Pb__DirectoryItem *item)
{
    bool own = item->account != 0 && item->origin == PB__ALIAS_ORIGIN__ORIGIN_OTHER;
    for (size_t i = 0; i < item->n_targets && own; i++) {
        own = !targets_have(e->inactive.items, e->inactive.n, item->targets[i]) ||
              verb_name_same(v, item->targets[i], item->name);
    }
    return own;
}

/* --- an alias for which the file has targets --- */

static enum err targets_compare(struct verb *v, struct verb_import *job, const struct import_entry *e,
                                const Pb__DirectoryItem *item)
{
    struct verb_import_found *found = &job->found[e->index];
    /* Panels give each user an alias to itself, which says only that the panel has no forward. */
    if (job->prunes_aliases && e->n_targets == 1 && verb_import_names_itself(v, e) && is_own_forward(v, e, item)) {
        return OK;
    }
    const struct verb_targets wanted = {e->targets, e->n_targets};
    const struct verb_targets stored = {item->targets, item->n_targets};
    struct verb_targets added;
    struct verb_targets removed;
    TRY(verb_targets_minus(v, &wanted, &stored, &added));
    TRY(verb_targets_minus(v, &stored, &wanted, &removed));
    if (added.n + removed.n == 0) {
        if (job->follows && job->has_ids && item->origin != PB__ALIAS_ORIGIN__ORIGIN_IMPORT) {
            found->changes |= CHANGE_ORIGIN;
        }
        return OK;
    }
    found->cut = found->cut || last_target_is_cut(e, item);
    found->changes |= CHANGE_TARGETS;
    found->only_shrinks = added.n == 0;
    return targets_keep(job, item, &found->old_targets);
}

/* --- one for which it has a user --- */

/* The panel does not know of the rename, and its users would get empty mailboxes beside their own. */
static bool is_left_by_domain_rename(const Pb__DirectoryItem *item)
{
    return item->origin == PB__ALIAS_ORIGIN__ORIGIN_OTHER && item->n_targets == 1 &&
           slice_ieq(mail_address_split_str(item->name).local, mail_address_split_str(item->targets[0]).local);
}

static enum err alias_give_way(struct verb *v, struct verb_import *job, const struct import_entry *e,
                               const Pb__DirectoryItem *item)
{
    struct verb_import_found *found = &job->found[e->index];
    const bool vacated = job->follows && item->origin == PB__ALIAS_ORIGIN__ORIGIN_VACATED;
    found->left_by_rename = job->prune && is_left_by_domain_rename(item);
    if (!vacated && (!job->prune || found->left_by_rename)) {
        found->alias_stays = true;
        return OK;
    }
    found->replaced = targets_text(v, job, item);
    return found->replaced == NULL ? ERR_NOMEM : OK;
}

/* --- one for which it has neither --- */

static enum err removal_add(struct verb *v, struct verb_import *job, const Pb__DirectoryItem *item, struct removal r,
                            const struct phrase *why)
{
    r.name = arena_strdup(&job->set.arena, item->name);
    r.targets = targets_text(v, job, item);
    if (r.name == NULL || r.targets == NULL) {
        return ERR_NOMEM;
    }
    job->counts.aliases_removed++;
    TRY(buf_append(&job->removals, &r, sizeof(r)));
    return import_note(&job->set, r.line, CODED("import.removed kind address reason", "the %s %s %p, and is removed"),
                       item->account != 0 ? "forward of" : "alias", item->name, NESTED(why));
}

static bool is_switched_off(struct verb *v, const struct import_entry *e, const Pb__DirectoryItem *item)
{
    if (e->inactive.n > 0) {
        return !is_own_forward(v, e, item);
    }
    return item->account == 0 && verb_import_is_only_inactive(e);
}

/* The aliases in a row that has a problem may not have been read, so their absence means nothing. */
static bool leads_to_bad_entry(struct verb *v, const struct verb_import *job, const Pb__DirectoryItem *item)
{
    for (size_t i = 0; i < item->n_targets; i++) {
        const char *address;
        if (import_address_fold(&v->arena, slice_str(item->targets[i]), &address) != OK) {
            continue;
        }
        const struct import_entry *target = import_entry_find(&job->set, address);
        if (target != NULL && target->bad) {
            return true;
        }
    }
    return false;
}

/* Plans the removal of an imported alias or forward that the file lacks. A leaver's forward is kept if the file is a
 * staff list, because an office deletes a leaver's row although that person's mail must still be forwarded. */
static enum err missing_alias_end(struct verb *v, struct verb_import *job, const Pb__DirectoryItem *item)
{
    bool has_left = false;
    if (job->set.options.staff && !mail_address_is_whole_domain(item->name)) {
        TRY(verb_leaver_is_marked(v, item->name, &has_left));
    }
    if (has_left) {
        return OK;
    }
    job->counts.aliases_missing++;
    return removal_add(v, job, item, (struct removal){.origin = item->origin},
                       PHRASE("import.cause_missing", "is not in the file"));
}

static enum err missing_alias_keep(struct verb_import *job, const Pb__DirectoryItem *item)
{
    Pb__DirectoryItem copy = PB__DIRECTORY_ITEM__INIT;
    struct verb_targets targets;
    TRY(targets_keep(job, item, &targets));
    copy.name = arena_strdup(&job->set.arena, item->name);
    TRY_ALLOC(copy.name);
    copy.account = item->account;
    copy.origin = item->origin;
    copy.targets = targets.list;
    copy.n_targets = targets.n;
    return buf_append(&job->missing, &copy, sizeof(copy));
}

enum err verb_import_missing_aliases_end(struct verb *v, struct verb_import *job)
{
    for (size_t at = 0; at < job->missing.len; at += sizeof(Pb__DirectoryItem)) {
        Pb__DirectoryItem item;
        memcpy(&item, job->missing.base + at, sizeof(item));
        arena_reset(&v->arena);
        if (job->follows || !leads_to_bad_entry(v, job, &item)) {
            TRY(missing_alias_end(v, job, &item));
        }
    }
    return OK;
}

/* e may be NULL. */
static enum err alias_end(struct verb *v, struct verb_import *job, const struct import_entry *e,
                          const Pb__DirectoryItem *item)
{
    if (verb_is_scoped(v) && mail_address_is_whole_domain(item->targets[0])) {
        return OK; /* an alias domain is a setting of the domain */
    }
    if (job->follows && e != NULL && is_switched_off(v, e, item)) {
        return removal_add(v, job, item, (struct removal){.origin = item->origin, .line = e->line},
                           PHRASE("import.cause_inactive", "is not active"));
    }
    if (job->follows && item->origin == PB__ALIAS_ORIGIN__ORIGIN_VACATED) {
        return removal_add(v, job, item, (struct removal){.origin = item->origin},
                           PHRASE("import.cause_rename", "was left over from a rename"));
    }
    if (!job->prunes_aliases || item->origin != PB__ALIAS_ORIGIN__ORIGIN_IMPORT ||
        (e != NULL && e->named && item->account == 0)) {
        return OK;
    }
    return missing_alias_keep(job, item);
}

/* --- all --- */

/* A staff list's row with a name and a forward has turned out to be an alias that exists. It stays an alias. */
static void person_demote(struct import_entry *e)
{
    size_t kept = 0;
    for (size_t i = 0; i < e->n_targets; i++) {
        if (!slice_ieq_str(slice_str(e->targets[i]), e->address)) {
            e->targets[kept++] = e->targets[i];
        }
    }
    e->n_targets = kept;
    e->is_person = false;
    e->values[PROPERTY_DISABLED].n = 0;
}

static enum err alias_visit(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct verb_import *job = user;
    const char *address;
    TRY(import_address_fold(&v->arena, slice_str(item->name), &address));
    const struct verb_import_holder *h = verb_import_holder_find(job, address);
    struct import_entry *e = import_entry_find(&job->set, address);
    if (e != NULL && e->is_person && item->account == 0) {
        person_demote(e);
    }
    job->counts.aliases_imported += item->origin == PB__ALIAS_ORIGIN__ORIGIN_IMPORT;
    if (h != NULL && h->leaves && h->moves_to == NULL) { /* it goes when its user is displaced */
        return OK;
    }
    if (h != NULL && h->leaves) {
        e = h->moves_to;
    } else if (e != NULL && !e->bad && item->account == 0 &&
               (e->password != NULL || job->found[e->index].comes != NULL)) {
        return alias_give_way(v, job, e, item);
    }
    if (e != NULL && e->bad) {
        return OK;
    }
    if (e != NULL) {
        job->found[e->index].is_alias = true;
        job->found[e->index].is_alias_domain = mail_address_is_whole_domain(item->targets[0]);
    }
    if (e != NULL && e->n_targets > 0) {
        return targets_compare(v, job, e, item);
    }
    return alias_end(v, job, e, item);
}

enum err verb_import_aliases_find(struct verb *v, struct verb_import *job)
{
    buf_reset(&job->missing);
    buf_reset(&job->removals);
    for (size_t i = 0; i < job->set.n_domains; i++) {
        const char *domain = job->domains[i].stored;
        arena_reset(&v->arena);
        if (domain != NULL) {
            TRY(verb_list_visit_imports(v, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, domain, alias_visit, job));
        }
    }
    return OK;
}

/* --- the sizes of lists --- */

static enum err list_changes_collect(const struct verb_import *job, struct buf *out)
{
    for (size_t at = 0; at < job->removals.len; at += sizeof(struct removal)) {
        struct removal r;
        memcpy(&r, job->removals.base + at, sizeof(r));
        const struct verb_list_change change = {.name = r.name};
        TRY(buf_append(out, &change, sizeof(change)));
    }
    for (size_t i = 0; i < job->set.n_entries; i++) {
        const struct import_entry *e = import_entry_at(&job->set, i);
        const struct verb_list_change change = {.name = e->address,
                                                .targets = {e->targets, e->n_targets},
                                                .is_forward = job->found[i].is_user || e->password != NULL,
                                                .grows = !job->found[i].only_shrinks,
                                                .index = i};
        if ((verb_import_changes(job, i) & (CHANGE_ALIAS_NEW | CHANGE_TARGETS)) != 0) {
            TRY(buf_append(out, &change, sizeof(change)));
        }
    }
    return OK;
}

/* Sets *out_again if a refused list keeps stored targets, which were not counted. */
static enum err lists_check_once(struct verb *v, struct verb_import *job, bool *out_again)
{
    SCOPED_BUF(array, SIZE_MAX / 2);
    arena_reset(&v->arena);
    TRY(list_changes_collect(job, &array));
    struct verb_list_change *changes = (struct verb_list_change *)(void *)array.base;
    const size_t n = array.len / sizeof(*changes);
    TRY(verb_list_limits_check(v, changes, n));
    *out_again = false;
    for (size_t i = 0; i < n; i++) {
        if (changes[i].refusal != NULL) {
            struct import_entry *e = import_entry_at(&job->set, changes[i].index);
            e->bad = true;
            *out_again = *out_again || job->found[e->index].is_alias;
            TRY(import_go_on(import_bad(&job->set, e->line, CODED("import.list address reason", "%s: %p"), e->address,
                                        NESTED(changes[i].refusal))));
        }
    }
    return OK;
}

enum err verb_import_lists_check(struct verb *v, struct verb_import *job)
{
    for (bool again = true; again;) { /* Each repetition has fewer entries. */
        TRY(lists_check_once(v, job, &again));
    }
    return OK;
}

/* --- removals --- */

/* It stays if somebody has changed it meanwhile. */
static enum err alias_remove(struct verb *v, size_t i, void *user)
{
    struct verb_import *job = user;
    struct removal r;
    Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
    memcpy(&r, job->removals.base + i * sizeof(r), sizeof(r));
    op.address = r.name;
    op.remove = true;
    op.origin = r.origin;
    verb_progress_add(&job->progress, 1);
    TRY(store_optional(verb_transition_free_alias(v, r.name)));
    verb_audit(v, r.name, r.targets, "");
    enum err e = verb_directory_call(v, rpc_alias_set(&op));
    return e == ERR_STALE ? OK : store_optional(e);
}

enum err verb_import_aliases_remove(struct verb *v, struct verb_import *job)
{
    job->progress.total = job->removals.len / sizeof(struct removal);
    return verb_parallel(v, VERB_CALLERS, job->progress.total, alias_remove, job);
}

void verb_import_removals_warn(struct verb *v, const struct verb_import *job)
{
    struct detail_delimiters d;
    if (job->removals.len == 0 || verb_delimiters(v, &d) != OK) {
        return;
    }
    for (size_t at = 0; at < job->removals.len; at += sizeof(struct removal)) {
        struct removal r;
        memcpy(&r, job->removals.base + at, sizeof(r));
        verb_freed_address_warn_with(v, &d, r.name);
    }
}
