/* Renames the holders who leave their addresses (import_holders.c).
 *
 * Each rename leaves an alias with ORIGIN_VACATED, so no mail is refused until the address has its next use. A run that
 * is ended leaves only states that the next one finds: ids that still differ, such aliases, and accounts that know
 * themselves by their former names. An import never changes a user's tenant, so no transition has anything to finish.
 */
#include "deploy/admin/verbs/import/import.h"

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/aliases/forward.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/users/rename.h"

/* The steps after the directory's. What names the old address follows, unless the mailbox is displaced. */
static enum err rename_finish(struct verb *v, const char *name, struct shard_id shard, struct account_id account)
{
    struct verb_rename names = {.keep_old = false};
    struct verb_unshared unshared;
    const Pb__ReadAccountResult *row;
    TRY(verb_account_read(v, shard, account, &row));
    if (!verb_import_is_renaming(v, name, row)) {
        return OK;
    }
    TRY(verb_rename_init(v, row->name, name, &names));
    const char *former = verb_import_former_name(&v->arena, names.from, account);
    TRY_ALLOC(former);
    if (!verb_name_same(v, former, names.to)) {
        TRY(verb_rename_references(v, &names));
    }
    return verb_rename_in_shard(v, names.to, NULL, shard, account, &unshared);
}

/* names: with the flags for the directory. */
static enum err holder_rename(struct verb *v, struct verb_import *job, struct verb_import_holder *h, const char *to,
                              struct verb_rename *names)
{
    TRY_ALLOC(to);
    TRY(verb_rename_init(v, h->name, to, names));
    struct verb_transition t = {.kind = TRANSITION_USER_RENAME,
                                .name = names->from,
                                .new_name = names->to,
                                .param = "file",
                                .account = h->account.v};
    TRY(verb_transition_check(v, &t));
    TRY(verb_transition_begin(v, &t));
    names->keep_old = verb_is_scoped(v); /* a customer could keep the alias, so it needs room under the limit */
    enum err e = verb_rename_in_directory(v, names, h->shard, h->account);
    TRY(verb_tenant_refusal(v, e, names->to, (struct verb_growth){.aliases = 1}));
    h->name = arena_strdup(&job->set.arena, names->to);
    TRY_ALLOC(h->name);
    return rename_finish(v, h->name, h->shard, h->account);
}

/* --- the steps for a holder; each is done for all before the next --- */

static enum err earlier_rename_finish(struct verb *v, struct verb_import *job, struct verb_import_holder *h)
{
    (void)job;
    if (!h->renaming) {
        return OK;
    }
    return rename_finish(v, h->name, h->shard, h->account);
}

static enum err holder_guard(struct verb *v, struct verb_import *job, struct verb_import_holder *h)
{
    const Pb__ResolvedTarget *user;
    const bool stays_disabled = job->disable_missing && h->enabled && (h->successor != NULL || h->moves_to != NULL);
    if (!h->leaves && !stays_disabled) {
        return OK;
    }
    TRY(verb_account_find(v, h->name, &user));
    if (user->account != h->account.v) { /* another run is ahead of this one */
        return ERR_STALE;
    }
    TRY(verb_transition_check(
        v, &(struct verb_transition){.kind = TRANSITION_USER_DISPLACEMENT, .name = h->name, .param = "file"}));
    return h->leaves ? OK : verb_import_holder_disable(v, h);
}

/* All that the next holder must not meet goes before the name does. The rest is the account's, or follows a rename. */
static enum err holder_displace(struct verb *v, struct verb_import *job, struct verb_import_holder *h)
{
    struct verb_rename names = {.vacates = true};
    if (!h->leaves || h->moves_to != NULL) {
        return OK;
    }
    TRY(verb_import_missing_mark(v, h));
    TRY(verb_forward_end(v, h->name, h->account));
    TRY(verb_import_holder_disable(v, h));
    TRY(verb_transition_begin(v, &(struct verb_transition){.kind = TRANSITION_USER_DISPLACEMENT, .name = h->name}));
    return holder_rename(v, job, h, verb_import_former_name(&v->arena, h->name, h->account), &names);
}

/* Two users who swap need a third name. */
static enum err holder_make_way(struct verb *v, struct verb_import *job, struct verb_import_holder *h)
{
    struct verb_rename names = {.vacates = true};
    if (!h->leaves || h->moves_to == NULL || h->successor == NULL || job->found[h->successor->index].comes == NULL) {
        return OK;
    }
    return holder_rename(v, job, h, verb_import_moving_name(&v->arena, h->name, h->account), &names);
}

static enum err holder_move(struct verb *v, struct verb_import *job, struct verb_import_holder *h)
{
    struct verb_rename names = {.vacates = true, .replaces_alias = true};
    char *to;
    if (!h->leaves || h->moves_to == NULL) {
        return OK;
    }
    TRY(verb_import_stored_name(v, job, h->moves_to, &to));
    return holder_rename(v, job, h, to, &names);
}

/* --- all holders --- */

typedef enum err (*holder_step)(struct verb *v, struct verb_import *job, struct verb_import_holder *h);

static enum err step_run(struct verb *v, struct verb_import *job, struct verb_import_holder *h, holder_step step)
{
    struct import_entry *reason = h->moves_to != NULL ? h->moves_to : h->successor;
    struct verb_import_attempt attempt;
    if (h->refused) {
        return OK;
    }
    arena_reset(&v->arena);
    verb_import_attempt_begin(v, job, &attempt);
    enum err e = step(v, job, h);
    TRY(verb_import_attempt_end(v, &attempt, e, reason == NULL ? 0 : reason->line, h->address, &h->refused));
    if (h->refused && reason != NULL) {
        reason->bad = true;
    }
    return OK;
}

static enum err entries_finish(struct verb *v, struct verb_import *job, bool *io_any)
{
    for (size_t i = 0; i < job->set.n_entries; i++) {
        struct import_entry *e = import_entry_at(&job->set, i);
        const struct verb_import_found *found = &job->found[i];
        char *name;
        if (found->renaming) {
            *io_any = true;
            arena_reset(&v->arena);
            TRY(verb_import_stored_name(v, job, e, &name));
            TRY(rename_finish(v, name, found->shard, found->account));
        }
    }
    return OK;
}

enum err verb_import_rename(struct verb *v, struct verb_import *job, bool *out_any)
{
    static const holder_step steps[] = {earlier_rename_finish, holder_guard, holder_displace, holder_make_way,
                                        holder_move};
    bool any = false;
    TRY(entries_finish(v, job, &any));
    for (size_t k = 0; k < sizeof(steps) / sizeof(steps[0]); k++) {
        for (size_t i = 0; i < job->holders.n; i++) {
            struct verb_import_holder *h = verb_import_holder_at(job, i);
            any = any || h->leaves || h->renaming;
            TRY(step_run(v, job, h, steps[k]));
        }
    }
    *out_any = any;
    return OK;
}
