/* The new domain is added, users and aliases each move there and leave aliases behind, and what refers to them
 * follows. Meanwhile the directory has a record that keeps the two domains together
 * (storage/directory/domain_rename.h). */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/aliases/alias_store.h"
#include "deploy/admin/verbs/directory/alias_mark.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/domains/relayed.h"
#include "deploy/admin/verbs/logins/masters.h"
#include "deploy/admin/verbs/parallel.h"
#include "deploy/admin/verbs/tenants/owner.h"
#include "deploy/admin/verbs/tenants/pending.h"
#include "deploy/admin/verbs/tenants/revoke.h"
#include "deploy/admin/verbs/tenants/ties.h"
#include "deploy/admin/verbs/tokens/moves.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/users/leaver.h"
#include "deploy/admin/verbs/users/rename.h"
#include "deploy/admin/verbs/users/restrictions.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/backend/settings.h"
#include "proto/message/mail_address.h"

#define USERS PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS
#define ALIASES PB__READ_DIRECTORY_LIST__WHAT__ALIASES

#define BATCH_MAX 200

static const struct verb_param domain_rename_params[] = {
    {"domain", PARAM_DOMAIN, PARAM_SUBJECT, "Current name of the domain."},
    {"new_domain", PARAM_NEW_DOMAIN, PARAM_ARG | PARAM_OWNED,
     "New name of the domain. This may be a domain that is already hosted here.", .member = "to"},
    {"no_alias", PARAM_FLAG, PARAM_OPTION, "Remove the old domain instead of keeping its addresses as aliases."},
    {"pending", PARAM_BOOL, PARAM_OPTION | PARAM_BARE,
     "Whether a new domain stays in the state `pending` until a DNS record proves who owns it. This is the default if "
     "the old domain is pending or belongs to a tenant."},
    VERB_MOVE_PARAM("Allow a merge into a domain of another owner. That owner gets the users and all their mail."),
    VERB_ACCESS_FORCE_PARAM,
    {NULL},
};

static const struct verb_cell domain_rename_fields[] = {
    {"from", CELL_TEXT, "Name of the old domain, in its stored form."},
    {"to", CELL_TEXT, "Name of the new domain, in its stored form."},
    {"users", CELL_NUMBER, "Number of users moved to the new domain."},
    {"aliases", CELL_NUMBER, "Number of aliases moved to the new domain."},
    {NULL},
};

struct member {
    char name[DIR_ADDRESS_BYTES_MAX + 1];
    struct shard_id shard;
    struct account_id account;
    struct verb_unshared unshared; /* by its step */
};

/* Users or aliases that get their step at the same time, so that their writes share commits. */
struct batch {
    verb_step step;
    struct member members[BATCH_MAX];
    size_t n;
    struct verb_progress progress;
};

struct renaming {
    struct verb_rename names;
    struct verb_transition transition;
    const char *old_domain; /* in `names` */
    const char *new_domain;
    bool merges;       /* the new domain was there before */
    bool keeps_anyone; /* the cluster has shares, and the new domain has no users of its own */
    bool were_one;     /* by an unfinished rename in either direction, so the users of both belong together */
    bool begun;
    bool awaits_caches;      /* frontends may still believe that the new domain is in no rename */
    Pb__DomainRename record; /* of the new domain */
    struct verb_move move;   /* the owners of the two */
    uint64_t conflicts;
    struct verb_transfer arrival; /* of the new domain */
    uint64_t new_aliases;         /* that stay behind, if the old addresses do */
    uint64_t users;
    uint64_t aliases;
    struct batch batch;
};

/* What the new domain has under the name of a user or alias of the old one. */
struct counterpart {
    const char *name;
    const Pb__ResolvedTarget *user; /* NULL: none */
    struct verb_targets alias;
};

static enum err user_or_null(struct verb *v, const char *name, const Pb__ResolvedTarget **out)
{
    *out = NULL;
    enum err e = verb_account_find(v, name, out);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

static enum err counterpart_find(struct verb *v, const struct renaming *r, const char *old_name,
                                 struct counterpart *out)
{
    TRY(verb_rename_address(v, &r->names, old_name, &out->name));
    TRY(user_or_null(v, out->name, &out->user));
    return verb_alias_get(v, out->name, &out->alias);
}

/* --- names that both domains have --- */

/* An alias that only leads to the old name gives way. */
static bool counterpart_is_free(struct verb *v, const struct counterpart *t, const char *old_name)
{
    return t->user == NULL && (t->alias.n == 0 || verb_rename_leads_to(v, &t->alias, old_name));
}

static void conflict_say(struct verb *v, struct renaming *r, const char *name)
{
    r->conflicts++;
    verb_warn(v,
              CODED("domain.rename_taken address", "%s is taken by an existing user or alias, so the matching address "
                                                   "of the old domain cannot be renamed to it"),
              name);
}

static enum err user_check(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct counterpart t;
    TRY(counterpart_find(v, user, item->name, &t));
    if (!counterpart_is_free(v, &t, item->name)) {
        conflict_say(v, user, t.name);
    }
    ((struct renaming *)user)->new_aliases += t.alias.n == 0;
    return OK;
}

/* Whether both lead to the same people: one is an earlier run's copy of the other. */
static enum err is_copy(struct verb *v, const struct renaming *r, const Pb__DirectoryItem *item,
                        const struct counterpart *t, bool *out)
{
    *out = t->user == NULL && t->alias.n == item->n_targets;
    for (size_t i = 0; *out && i < item->n_targets; i++) {
        const char *here;
        const char *there;
        TRY(verb_rename_address(v, &r->names, item->targets[i], &here));
        TRY(verb_rename_address(v, &r->names, t->alias.list[i], &there));
        *out = strcmp(here, there) == 0;
    }
    return OK;
}

static bool has_moved(struct verb *v, const Pb__DirectoryItem *alias, const char *new_name)
{
    return verb_rename_leads_to(v, &(struct verb_targets){alias->targets, alias->n_targets}, new_name);
}

static enum err alias_check(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct counterpart t;
    const Pb__ResolvedTarget *forwarder;
    bool copy;
    TRY(user_or_null(v, item->name, &forwarder));
    TRY(counterpart_find(v, user, item->name, &t));
    TRY(is_copy(v, user, item, &t, &copy));
    if (forwarder != NULL || copy || has_moved(v, item, t.name)) {
        return OK;
    }
    if (!counterpart_is_free(v, &t, item->name)) {
        conflict_say(v, user, t.name);
    }
    ((struct renaming *)user)->new_aliases += t.alias.n == 0;
    return OK;
}

/* --- the owner --- */

/* A new domain gets the old one's owner. *out_limited: that is a tenant whose aliases need counting. */
static enum err arrival_plan(struct verb *v, struct renaming *r, bool *out_limited)
{
    struct verb_transfer old;
    const Pb__Tenant *owner;
    TRY(verb_transfer_open(v, r->old_domain, &old));
    TRY(verb_transfer_open(v, r->new_domain, &r->arrival));
    const bool asks_pending = verb_number(v, "pending") != 0;
    if (verb_given(v, "pending") ? asks_pending : old.pending || old.from != 0) { /* A rename proves nothing. */
        TRY(verb_transfer_plan_pending(v, &r->arrival));
    }
    if (verb_is_scoped(v) && r->arrival.from != old.from) { /* one of them has gone meanwhile */
        return ERR_NOTFOUND;
    }
    if (asks_pending && !r->arrival.pending) {
        verb_proven_warn(v, r->arrival.domain);
    }
    if (old.from != 0 && !r->arrival.exists) {
        TRY(verb_transfer_plan(v, old.from_name, &r->arrival));
    }
    r->move = (struct verb_move){old.from, r->arrival.to};
    TRY(verb_move_check(v, "new_domain", r->old_domain, r->move));
    *out_limited = false;
    if (old.from == 0) {
        return OK;
    }
    TRY(verb_tenant_by_id(v, old.from, &owner));
    *out_limited = r->arrival.to == old.from && r->names.keep_old && owner->limits->aliases != 0;
    return OK;
}

static bool leaves_tenant(const struct renaming *r)
{
    return r->move.from != 0 && r->move.from != r->move.to;
}

static enum err names_check(struct verb *v, struct renaming *r)
{
    const Pb__Tenant *owner;
    bool limited;
    TRY(arrival_plan(v, r, &limited));
    TRY(verb_transfer_check_rename(v, &r->arrival, &r->names));
    r->transition = (struct verb_transition){.kind = TRANSITION_DOMAIN_RENAME,
                                             .name = r->old_domain,
                                             .new_name = r->new_domain,
                                             .move = r->move,
                                             .keeps_name = r->names.keep_old,
                                             .merges = r->names.merges,
                                             .force = verb_given(v, "force")};
    TRY(verb_transition_check(v, &r->transition));
    /* A customer's rename changes no other owner's alias domain, and none comes to lead to another customer. */
    if ((verb_is_scoped(v) && !r->names.keep_old) || leaves_tenant(r)) {
        TRY(verb_ties_check(v, r->old_domain, r->arrival.to));
    }
    if (r->merges || limited) {
        TRY(verb_list_visit(v, USERS, r->old_domain, user_check, r));
        TRY(verb_list_visit(v, ALIASES, r->old_domain, alias_check, r));
    }
    if (r->conflicts > 0) {
        verb_code(v, "address_taken");
        return verb_fail(
            v, ERR_EXISTS, "new_domain",
            CODED("domain.rename_conflicts",
                  "nothing was changed because some addresses already exist in the new domain; rename or remove "
                  "those addresses first"));
    }
    if (!limited) {
        return OK;
    }
    TRY(verb_tenant_by_id(v, r->arrival.to, &owner));
    return verb_room_require(v, DIR_ALIASES, owner, r->new_aliases);
}

/* --- whom `anyone` will mean --- */

/* A user whom an earlier run has moved has left an alias. */
static enum err stranger_check(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct renaming *r = user;
    struct verb_targets alias = {.n = 0};
    if (!r->keeps_anyone) {
        return OK;
    }
    const char *old_name =
        arena_printf(&v->arena, "%.*s%s", (int)mail_address_split_str(item->name).local.n, item->name, r->names.from);
    TRY_ALLOC(old_name);
    if (mail_address_valid(slice_str(old_name), MAIL_ADDRESS_STORED)) {
        TRY(verb_alias_get(v, old_name, &alias));
    }
    r->keeps_anyone = verb_rename_leads_to(v, &alias, item->name);
    return OK;
}

static enum err anyone_decide(struct verb *v, struct renaming *r)
{
    enum err e = verb_require(v, FEATURE_SHARES);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    r->keeps_anyone = true;
    if (!r->merges || r->were_one) {
        return OK;
    }
    return verb_list_visit(v, USERS, r->new_domain, stranger_check, r);
}

/* --- the directory's record --- */

/* The directory decides. This look comes before the new domain is added, and names the third domain. */
static enum err other_rename_check(struct verb *v, struct renaming *r, const char *domain, const char *other)
{
    Pb__Setting *setting;
    bool known;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_DOMAIN_RENAME, domain, &setting));
    const char *third = setting == NULL ? "" : setting->domain_rename->other;
    if (third[0] == '\0' || strcmp(third, other) == 0) {
        r->were_one = setting != NULL && setting->domain_rename->whole;
        return OK;
    }
    TRY(verb_in_scope(v, third, &known));
    return verb_fail(
        v, ERR_LOCKED, NULL,
        CODED("domain.rename_unfinished domain other",
              "a rename between %s and %s is not finished; repeat that `domain rename` command to finish it first"),
        domain, known ? third : "another domain");
}

static enum err record_write(struct verb *v, const struct renaming *r, bool finished)
{
    Pb__OpDomainRenameSet op = PB__OP_DOMAIN_RENAME_SET__INIT;
    op.from = (char *)(uintptr_t)r->old_domain;
    op.to = (char *)(uintptr_t)r->new_domain;
    op.from_tenant = r->move.from;
    op.to_tenant = r->move.to;
    op.merges = !r->keeps_anyone;
    op.finished = finished;
    return verb_directory_call(v, rpc_domain_rename_set(&op));
}

static enum err record_begin(struct verb *v, struct renaming *r)
{
    TRY(record_write(v, r, false));
    r->record.other = (char *)(uintptr_t)r->old_domain;
    r->record.whole = r->keeps_anyone && r->move.from == r->move.to;
    r->names.of_domain = &r->record;
    r->awaits_caches = !r->keeps_anyone; /* only a domain that has users was asked for */
    return OK;
}

/* --- batches --- */

static enum err batch_run(struct verb *v, struct renaming *r)
{
    size_t n = r->batch.n;
    r->batch.n = 0;
    if (r->awaits_caches && n > 1) { /* one user alone shares with nobody */
        backend_pause(SETTINGS_KEEP_MS);
    }
    r->awaits_caches = false;
    enum err e = verb_parallel(v, VERB_CALLERS, n, r->batch.step, r);
    for (const struct member *m = r->batch.members; m < r->batch.members + n; m++) {
        const char *name;
        if (m->unshared.n > 0) {
            TRY(verb_rename_address(v, &r->names, m->name, &name));
            verb_unshared_warn(v, name, &m->unshared);
        }
    }
    TRY(e);
    verb_progress_add(&r->batch.progress, n);
    return OK;
}

static enum err batch_add(struct verb *v, struct renaming *r, const Pb__DirectoryItem *item)
{
    struct member *m = &r->batch.members[r->batch.n++];
    *m = (struct member){.shard = {item->shard}, .account = {item->account}};
    snprintf(m->name, sizeof(m->name), "%s", item->name);
    if (r->batch.n == BATCH_MAX) {
        return batch_run(v, r);
    }
    return OK;
}

/* `choose` calls batch_add for those of the old domain that are to get the step. */
static enum err batches_run(struct verb *v, struct renaming *r, Pb__ReadDirectoryList__What what,
                            enum err (*choose)(struct verb *v, const Pb__DirectoryItem *item, void *user),
                            verb_step step)
{
    r->batch.step = step;
    r->batch.progress = verb_progress_begin(v, what == USERS ? "users moved" : "old addresses removed", 0);
    enum err e = verb_list_visit(v, what, r->old_domain, choose, r);
    if (e == OK) {
        e = batch_run(v, r);
    }
    verb_progress_end(&r->batch.progress);
    return e;
}

/* --- the steps --- */

static enum err domain_set(struct verb *v, const char *domain, bool remove)
{
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    op.name = (char *)(uintptr_t)domain;
    op.remove = remove;
    return verb_directory_call(v, rpc_domain_set(&op));
}

/* The list comes first, so that it is whole when it counts. It joins the one that the new domain may have. */
static enum err relayed_copy(struct verb *v, const struct renaming *r)
{
    enum verb_relayed how;
    struct verb_set names;
    TRY(verb_relayed_get(v, r->old_domain, &how));
    if (how != VERB_RELAYED_LISTED) {
        return OK;
    }
    TRY(verb_relayed_list(v, r->old_domain, &names));
    return verb_relayed_list_change(v, r->new_domain, verb_set_add, &names);
}

/* Users who have moved send with their new addresses while the others are still to come. */
static enum err senders_copy(struct verb *v, const struct renaming *r)
{
    struct verb_rename both = r->names;
    both.keep_old = true;
    if (!r->record.whole) {
        return OK;
    }
    return verb_rename_senders(v, &both);
}

static enum err user_choose(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct renaming *r = user;
    r->users++;
    return batch_add(v, r, item);
}

static enum err account_tell(struct verb *v, const struct renaming *r, const char *name, struct member *m)
{
    if (r->keeps_anyone) {
        TRY(verb_rename_with_domain(v, &r->names, m->shard, m->account));
    }
    return verb_rename_in_shard(v, name, r->names.of_domain, m->shard, m->account, &m->unshared);
}

/* The names must outlast the result. `account` is 0 for an alias. */
static struct verb_transition member_transition(const struct renaming *r, const char *from, const char *to,
                                                uint64_t account)
{
    return (struct verb_transition){.kind = TRANSITION_USER_RENAME,
                                    .name = from,
                                    .new_name = to,
                                    .move = r->move,
                                    .account = account,
                                    .with_domain = true};
}

static enum err user_move(struct verb *v, size_t i, void *user)
{
    struct renaming *r = user;
    struct member *m = &r->batch.members[i];
    struct verb_rename names = {.keep_old = r->names.keep_old, .of_domain = r->names.of_domain};
    const char *name;
    TRY(verb_rename_address(v, &r->names, m->name, &name));
    TRY(verb_rename_init(v, m->name, name, &names));
    struct verb_transition t = member_transition(r, names.from, names.to, m->account.v);
    TRY(verb_transition_begin(v, &t));
    TRY(verb_rename_in_directory(v, &names, m->shard, m->account));
    TRY(verb_transition_finish(v, &t));
    return account_tell(v, r, name, m);
}

/* Where the old addresses go, the copy takes the place of its original under a tenant's limit. */
static enum err alias_copy(struct verb *v, const struct renaming *r, const Pb__DirectoryItem *item,
                           const struct counterpart *t)
{
    const struct verb_targets targets = {item->targets, item->n_targets};
    Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
    if (r->names.keep_old || r->arrival.to == 0 || t->alias.n > 0) {
        return verb_alias_replace(v, t->name, &targets, NULL);
    }
    op.address = (char *)(uintptr_t)t->name;
    op.compare = true;
    op.replaces = true;
    return verb_alias_store(v, op, &t->alias, &targets);
}

/* An alias may also lead to one of the new domain's own users. Only the account of a user whom an earlier run has moved
 * still has its old name, because the account is told last. */
static enum err half_moved_user_finish(struct verb *v, struct verb_transition *t, const struct member *m)
{
    const Pb__ReadAccountResult *row = NULL;
    if (t->move.from != t->move.to) {
        TRY(store_optional(verb_account_read(v, m->shard, m->account, &row)));
    }
    if (row == NULL || !verb_name_same(v, row->name, t->name)) {
        return OK;
    }
    return verb_transition_finish(v, t);
}

/* The copy keeps the old targets, as the new ones may not be there yet. The old catch-all or alias domain keeps its
 * targets, too. */
static enum err alias_move(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct renaming *r = user;
    struct counterpart t;
    const Pb__ResolvedTarget *forwarder;
    TRY(counterpart_find(v, r, item->name, &t));
    struct verb_transition transition = member_transition(r, item->name, t.name, 0);
    if (has_moved(v, item, t.name) && t.user != NULL) { /* An earlier run may have ended between a user's steps. */
        struct member m = {.shard = {t.user->shard}, .account = {t.user->account}};
        TRY(half_moved_user_finish(v, &transition, &m));
        TRY(account_tell(v, r, t.name, &m));
        verb_unshared_warn(v, t.name, &m.unshared);
        return OK;
    }
    TRY(user_or_null(v, item->name, &forwarder));
    if (has_moved(v, item, t.name) || forwarder != NULL) {
        return OK;
    }
    if (t.user != NULL) {
        return ERR_EXISTS;
    }
    TRY(verb_transition_begin(v, &transition));
    TRY(alias_copy(v, r, item, &t));
    TRY(verb_leaver_mark_copy(v, item->name, t.name));
    TRY(verb_alias_mark_move(v, item->name, t.name));
    r->aliases++;
    if (mail_address_is_whole_domain(item->name)) {
        return OK;
    }
    char *pointer = (char *)(uintptr_t)t.name;
    return verb_alias_replace(v, item->name, &(struct verb_targets){&pointer, 1}, NULL);
}

/* Only what the rename has left: an alias that somebody has made meanwhile keeps the domain from being removed. */
static enum err leftover_choose(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct renaming *r = user;
    const char *name;
    TRY(verb_rename_address(v, &r->names, item->name, &name));
    if (!mail_address_is_whole_domain(item->name) && !has_moved(v, item, name)) {
        return OK;
    }
    return batch_add(v, r, item);
}

static enum err leftover_drop(struct verb *v, size_t i, void *user)
{
    const struct renaming *r = user;
    return verb_alias_replace(v, r->batch.members[i].name, &(struct verb_targets){.n = 0}, NULL);
}

/* A cluster below FEATURE_DOMAIN_RENAME renames without a record. */
static enum err rename_begin(struct verb *v, struct renaming *r)
{
    enum err e = verb_require(v, FEATURE_DOMAIN_RENAME);
    const bool recorded = e != ERR_UNSUPPORTED;
    if (recorded) {
        TRY(e);
    }
    if (r->arrival.to != r->arrival.from || (r->arrival.pending && !r->arrival.exists)) {
        TRY(verb_transfer_run(v, &r->arrival));
    }
    verb_audit(v, r->old_domain, arena_printf(&v->arena, "name=%s", r->old_domain),
               arena_printf(&v->arena, "name=%s", r->new_domain));
    if (!recorded || (!r->merges && r->arrival.to == 0)) {
        TRY(domain_set(v, r->new_domain, false));
    }
    if (!recorded) {
        return OK;
    }
    return record_begin(v, r);
}

static enum err masters_follow(struct verb *v, const struct renaming *r)
{
    if (!verb_transition_carries(&r->transition, setting_kind_of(PB__SETTING_KIND__SETTING_DOMAIN_MASTERS))) {
        return OK;
    }
    return verb_masters_follow(v, r->old_domain, r->new_domain);
}

/* Other customers' rights for a domain that is renamed aside stay, since they mean its real owner (tenants/yield.h). */
static enum err old_domain_remove(struct verb *v, const struct renaming *r)
{
    struct verb_transition removal = {.kind = TRANSITION_DOMAIN_REMOVAL, .name = r->old_domain};
    if (!verb_renames_aside(v)) {
        TRY(verb_transition_begin(v, &removal));
    }
    verb_audit(v, r->old_domain, arena_printf(&v->arena, "name=%s", r->old_domain), "");
    return domain_set(v, r->old_domain, true);
}

/* The removal of the old domain ends the record too. */
static enum err rename_finish(struct verb *v, struct renaming *r)
{
    if (!r->names.keep_old) {
        TRY(batches_run(v, r, ALIASES, leftover_choose, leftover_drop));
        return old_domain_remove(v, r);
    }
    if (r->names.of_domain == NULL) {
        return OK;
    }
    return record_write(v, r, true);
}

static enum err domain_rename(struct verb *v, struct renaming *r)
{
    VERB_CARRYING_SETTINGS(v);
    TRY(verb_require(v, FEATURE_ACCOUNTS));
    TRY(verb_rename_check_domain(v, r->old_domain));
    TRY(other_rename_check(v, r, r->old_domain, r->new_domain));
    TRY(other_rename_check(v, r, r->new_domain, r->old_domain));
    TRY(anyone_decide(v, r));
    r->names.merges = r->merges && !r->keeps_anyone;
    TRY(names_check(v, r));
    TRY(rename_begin(v, r));
    r->begun = true;
    TRY(relayed_copy(v, r));
    TRY(verb_transition_begin(v, &r->transition));
    TRY(senders_copy(v, r));
    TRY(verb_list_visit(v, ALIASES, r->old_domain, alias_move, r));
    TRY(batches_run(v, r, USERS, user_choose, user_move));
    TRY(verb_departures_finish(v));
    TRY(verb_rename_references(v, &r->names));
    TRY(verb_share_follow(v, r->old_domain, r->new_domain));
    TRY(masters_follow(v, r));
    TRY(verb_transition_finish(v, &r->transition));
    TRY(verb_move_warn(v, r->old_domain, r->move, r->users));
    return rename_finish(v, r);
}

/* --- the verb --- */

/* A store of an older version may have both spellings of an internationalised domain, each with users of its own. An
 * address does not say which of them it means. */
static enum err spelled_once(struct verb *v, const char *stored)
{
    struct dir_spellings all;
    TRY(dir_domain_spellings(&v->arena, slice_str(stored), &all));
    for (size_t i = 0; i < all.n; i++) {
        const char *found = arena_slice_str(&v->arena, all.list[i]);
        TRY_ALLOC(found);
        TRY(verb_domain_find(v, found, &found));
        if (strcmp(found, stored) != 0) {
            return verb_fail(
                v, ERR_EXISTS, "domain",
                CODED("domain.two_spellings domain",
                      "%s is stored in two spellings, Unicode and Punycode, as two separate domains; merge the "
                      "two domains before you rename either"),
                verb_text(v, "domain"));
        }
    }
    return OK;
}

static enum err domains_find(struct verb *v, const char *from, const char *to, struct renaming *r)
{
    TRY(verb_domain_find(v, from, &from));
    TRY(spelled_once(v, from));
    enum err e = verb_domain_find(v, to, &to);
    r->merges = e != ERR_NOTFOUND;
    if (!r->merges) {
        e = verb_domain_new(v, to, &to);
    }
    TRY(e);
    from = arena_printf(&v->arena, "@%s", from);
    to = arena_printf(&v->arena, "@%s", to);
    if (from == NULL || to == NULL) {
        return ERR_NOMEM;
    }
    r->old_domain = r->names.from + 1;
    r->new_domain = r->names.to + 1;
    return verb_rename_init(v, from, to, &r->names);
}

static enum err domain_rename_run(struct verb *v)
{
    const char *from = verb_text(v, "domain");
    const char *to = verb_text(v, "new_domain");
    struct renaming r = {.names.keep_old = !verb_given(v, "no_alias"), .record = PB__DOMAIN_RENAME__INIT};
    TRY(domains_find(v, from, to, &r));
    if (strcmp(r.old_domain, r.new_domain) == 0) {
        return verb_fail(v, ERR_INVAL, "new_domain", CODED("domain.same first second", "%s and %s are the same domain"),
                         from, to);
    }
    enum err e = verb_tenant_refusal(v, domain_rename(v, &r), to, (struct verb_growth){.users = 1});
    if (e != OK && r.begun) {
        return verb_rename_interrupted(v, e, r.old_domain);
    }
    TRY(verb_report(v, e, r.old_domain));
    VERB_FIELDS(v, {"from", .text = r.old_domain}, {"to", .text = r.new_domain}, {"users", .number = r.users},
                {"aliases", .number = r.aliases});
    verb_say(v, "users moved: %" PRIu64 "\naliases moved: %" PRIu64, r.users, r.aliases);
    verb_say(v, "Users log in with their new addresses. %s %s.\nPublish what `pillarbox ctl domain dns %s` prints.",
             r.old_domain, r.names.keep_old ? "still gets mail, by aliases" : "was removed", r.new_domain);
    if (!r.names.keep_old) {
        verb_warn(
            v,
            CODED("domain.rename_scripts old new",
                  "Sieve scripts and IMAP subscriptions that name %s were not updated and no longer work; users must "
                  "change them to %s"),
            r.old_domain, r.new_domain);
    }
    return OK;
}

VERB(domain_rename) = {
    .name = "domain rename",
    .group = GROUP_USERS,
    .help = "move all users, aliases and settings to another domain; the old addresses remain as aliases unless "
            "--no-alias is given",
    .params = domain_rename_params,
    .fields = domain_rename_fields,
    .missing = VERB_NO_SUCH_DOMAIN,
    .errors = {{ERR_STALE,
                PHRASE("domain.rename_owner", "the owner of the old or the new domain changed during the rename")}},
    .run = domain_rename_run,
    .route = "POST /v1/domains/{domain}/rename",
    .role = ROLE_TENANT,
    .traits = VERB_LONG,
};
