/* The name, the settings, the forward and the memberships come first, and the account last. A restored account
 * therefore has all of them, and an interrupted command can be repeated. */
#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/aliases/shorter_name.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tenants/revoke.h"
#include "deploy/admin/verbs/tokens/moves.h"
#include "deploy/admin/verbs/accounts/removed.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/accounts/uidvalidity_floor.h"
#include "deploy/admin/verbs/users/leaver.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"
#include "storage/mailbox/name.h"
#include "storage/mailbox/pb.h"

#define LOCKED_TRIES 600
#define LOCKED_PAUSE_MS 100

static const struct verb_param user_restore_params[] = {
    {"address", PARAM_ADDRESS, PARAM_SUBJECT, "Email address of the removed user."},
    {"as", PARAM_NEW_ADDRESS, PARAM_OPTION | PARAM_OWNED,
     "Restore the user under this address instead of the original one.", .label = "NEW-ADDRESS", .member = "to"},
    {"account", PARAM_NUMBER, PARAM_OPTION,
     "ID of the account to restore, as listed by `user removed`. The default is the most recently removed account with "
     "this address.",
     .label = "ID", .min = 1},
    {NULL},
};

static const struct verb_cell user_restore_fields[] = {
    {"user", CELL_TEXT, "Address of the restored user."},
    {"account", CELL_NUMBER, "ID of the restored account."},
    {"messages", CELL_NUMBER, "Number of messages in the restored account."},
    {NULL},
};

struct restoring {
    uint64_t wanted; /* --account; 0: the one that was removed last */
    const Pb__RemovedAccount *found;
    struct shard_id shard;
    char *name;
    struct verb_move move;
    bool refused; /* as a move; it is not reported yet */
    bool named;   /* the directory has taken the name */
};

static enum err candidate_take(struct verb *v, struct shard_id shard, const Pb__RemovedAccount *a, void *user)
{
    struct restoring *r = user;
    (void)v;
    bool later = r->found == NULL || a->removed_ms > r->found->removed_ms;
    if (r->wanted == a->account || (r->wanted == 0 && later)) {
        r->found = a;
        r->shard = shard;
    }
    return OK;
}

static struct verb_transition restore_of(const struct restoring *r)
{
    return (struct verb_transition){.kind = TRANSITION_USER_RESTORE,
                                    .name = r->found->name,
                                    .new_name = r->name,
                                    .move = r->move,
                                    .account = r->found->account,
                                    .restored = pb_slice(r->found->directory)};
}

static enum err name_is_own(struct verb *v, const struct restoring *r, const char *name, bool *out)
{
    const Pb__ResolvedTarget *owner;
    enum err e = verb_account_find(v, name, &owner);
    *out = e == OK && owner->account == r->found->account;
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

/* Takes the name away if it is this account's. */
static enum err name_drop(struct verb *v, const struct restoring *r)
{
    bool own;
    Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    TRY(name_is_own(v, r, r->name, &own));
    if (!own) {
        return OK;
    }
    TRY(verb_transition_finish(v, &(struct verb_transition){.kind = TRANSITION_USER_REMOVAL, .name = r->name}));
    op.name = r->name;
    op.name_only = true;
    return verb_call(v, (struct shard_id){0}, (struct account_id){r->found->account}, rpc_dir_account_remove(&op));
}

/* It replaces a name that was put before. */
static enum err name_put(struct verb *v, struct restoring *r, char *name)
{
    Pb__DomainOwner owner = PB__DOMAIN_OWNER__INIT;
    Pb__OpDirAccountRestore op = PB__OP_DIR_ACCOUNT_RESTORE__INIT;
    op.name = name;
    op.account = r->found->account;
    op.shard = r->shard.v;
    op.quota_bytes = r->found->quota_bytes;
    if (!verb_may_move(v) && !verb_is_scoped(v)) {
        owner.tenant = r->found->tenant;
        op.owner = &owner;
    }
    enum err e = verb_directory_call(v, rpc_dir_account_restore(&op));
    r->refused = e == ERR_PERM;
    return verb_tenant_refusal(v, e, name, (struct verb_growth){.users = 1});
}

/* A removal that was cut short has left the old name. It is replaced and not removed: another restore may be under way,
 * and the account must not come to life without any name. */
static enum err name_give(struct verb *v, struct restoring *r)
{
    bool left;
    TRY(name_is_own(v, r, r->found->name, &left));
    if (left) {
        TRY(name_put(v, r, r->found->name));
    }
    TRY(name_put(v, r, r->name));
    r->named = true;
    struct verb_transition t = restore_of(r);
    return verb_transition_finish(v, &t);
}

static struct account_ref owner_of(const struct restoring *r)
{
    struct account_ref owner = {.id = {r->found->account}, .shard = r->shard};
    snprintf(owner.name, sizeof(owner.name), "%s", r->name);
    return owner;
}

/* For some seconds after the removal the shard is still going through the account's queued mail. */
static enum err account_revive(struct verb *v, const struct restoring *r)
{
    Pb__OpAccountRestore op = PB__OP_ACCOUNT_RESTORE__INIT;
    const struct account_ref owner = owner_of(r);
    op.account = r->found->account;
    op.name = r->name;
    TRY(verb_uidvalidity_floor_get(v, r->name, owner.id, &op.uidvalidity_floor));
    for (int i = 0; i < LOCKED_TRIES; i++) {
        struct verb_unshared unshared;
        TRY(verb_unshared_find(v, &owner, r->found->name, &unshared));
        verb_audit(v, r->found->name, "", arena_printf(&v->arena, "name=%s account=%" PRIu64, r->name, op.account));
        enum err e = verb_call(v, r->shard, (struct account_id){op.account}, rpc_account_restore(&op));
        if (e == OK) {
            verb_unshared_warn(v, r->name, &unshared);
        }
        if (e != ERR_LOCKED) {
            return e;
        }
        backend_pause(LOCKED_PAUSE_MS);
    }
    return ERR_LOCKED;
}

/* The account was erased meanwhile, or somebody else has brought it back. Then it gets the name that it has from
 * them, which ours may have replaced. */
static enum err revival_missed(struct verb *v, struct restoring *r)
{
    const Pb__ReadAccountResult *row;
    enum err e = verb_account_read(v, r->shard, (struct account_id){r->found->account}, &row);
    if (e == ERR_NOTFOUND) {
        TRY(name_drop(v, r));
    }
    TRY(e);
    bool same = verb_name_same(v, row->name, r->name);
    r->name = row->name;
    TRY(name_give(v, r));
    return same ? OK : ERR_NOTFOUND;
}

/* The second step of the account's removal may have come late, and taken the name away again. */
static enum err name_confirm(struct verb *v, struct restoring *r)
{
    const Pb__ReadAccountResult *row = NULL;
    bool own;
    TRY(name_is_own(v, r, r->name, &own));
    if (own) {
        return OK;
    }
    TRY(verb_account_read(v, r->shard, (struct account_id){r->found->account}, &row));
    r->name = row->name;
    return name_give(v, r);
}

/* Only who names the account may give one owner's mail to another. */
static enum err kept_owner_check(struct verb *v, struct restoring *r)
{
    const Pb__HostedDomain *domain;
    TRY(verb_domain_owner(v, r->name, &domain));
    r->move = (struct verb_move){r->found->tenant, domain->tenant};
    r->refused = r->move.from != r->move.to && !verb_may_move(v) && !verb_is_scoped(v);
    if (r->refused) {
        return ERR_PERM;
    }
    if (r->move.from != r->move.to && r->wanted == 0) {
        return verb_fail(v, ERR_PERM, "account",
                         CODED("restore.other_owner account",
                               "the account %" PRIu64 " had another owner when it was removed, so restoring it would "
                               "transfer its mail to the present owner of "
                               "the address. If you intend that, select the account explicitly with --account"),
                         r->found->account);
    }
    return OK;
}

static enum err former_owner_revoke(struct verb *v, const struct restoring *r)
{
    Pb__HostedDomain left = PB__HOSTED_DOMAIN__INIT;
    left.name = (char *)(uintptr_t)mail_address_domain(r->found->name);
    left.tenant = r->found->tenant;
    left.generation = r->found->generation;
    return verb_scope_revoke_unless_kept(v, &left, r->name, r->shard, (struct account_id){r->found->account});
}

static enum err user_restore(struct verb *v, const char *address, const char *as, struct restoring *r)
{
    char *old_name;
    TRY(verb_name(v, address, &old_name));
    TRY(verb_name(v, as, &r->name));
    TRY(verb_removed_list(v, old_name, candidate_take, r));
    if (r->found == NULL) {
        return ERR_NOTFOUND;
    }
    TRY(kept_owner_check(v, r));
    struct verb_transition t = restore_of(r);
    TRY(verb_transition_check(v, &t));
    TRY(verb_transition_begin(v, &t));
    if (!verb_is_scoped(v)) { /* a customer restores only its own */
        TRY(former_owner_revoke(v, r));
    }
    TRY(name_give(v, r));
    TRY(verb_departures_finish(v));
    enum err e = account_revive(v, r);
    if (e == ERR_NOTFOUND) {
        return revival_missed(v, r);
    }
    TRY(e);
    return name_confirm(v, r);
}

/* Its rights have come back with it. The domain may have dropped its pointer meanwhile. */
static void shares_restore(struct verb *v, const struct restoring *r)
{
    struct account_ref owner = owner_of(r);
    const enum err e = verb_leavers_unshare(v, &owner);
    if (e != OK && e != ERR_UNSUPPORTED) {
        verb_warn_on(v, r->name,
                     CODED("restore.shares_unchecked",
                           "could not check whether the user still shares folders with people who have left; review "
                           "`pillarbox ctl share list`"));
    }
    if (verb_share_announce(v, &owner) != OK) {
        verb_warn_on(
            v, r->name,
            CODED("restore.shares_unlisted",
                  "could not update the domain's list of shared folders, so other users may not see the folders "
                  "that this user shares with `anyone` (the whole domain). To fix the list, share one of those "
                  "folders with `anyone` again (see `pillarbox ctl share add`)"));
    }
}

static void source_loss_warn(struct verb *v, const struct restoring *r)
{
    const Pb__ReadAccountResult *row;
    bool same = true;
    if (name_casefold_same(&v->arena, slice_str(r->name), slice_str(r->found->name), &same) == OK && !same &&
        verb_account_read(v, r->shard, (struct account_id){r->found->account}, &row) == OK && row->remote != NULL &&
        row->remote->period > 0) {
        verb_warn_on(
            v, r->name,
            CODED("restore.no_source",
                  "the account was restored under a new address, which has no source (old server) to import mail "
                  "from. If the account's migration from the old server had not finished, the restored account "
                  "contains only the mail that was already imported"));
    }
}

static enum err user_restore_run(struct verb *v)
{
    const char *as = verb_text_or(v, "as", verb_text(v, "address"));
    struct restoring r = {.wanted = verb_number(v, "account")};
    enum err e = user_restore(v, verb_text(v, "address"), as, &r);
    if (r.refused) {
        return verb_move_refuse(v, "address", verb_text(v, "address"));
    }
    if (e == ERR_EXISTS) {
        verb_code(v, "address_taken");
        if (verb_form(v) == FORM_DATA) {
            return verb_fail(v, e, "as",
                             CODED("user.taken_since address", "%s is a user or an alias now; choose another address"),
                             as);
        }
        return verb_fail(
            v, e, "as",
            CODED("restore.name_taken address", "%s is a user or an alias now; choose another address with --as"), as);
    }
    if (r.found != NULL && !r.named) {
        return verb_missing(v, e, as, VERB_NO_DOMAIN);
    }
    TRY(e);
    if (!verb_is_scoped(v)) {
        TRY(verb_move_warn(v, r.name, r.move, 1));
    }
    shares_restore(v, &r);
    source_loss_warn(v, &r);
    verb_taken_address_warn(v, r.name);
    VERB_FIELDS(v, {"user", .text = as}, {"account", .number = r.found->account},
                {"messages", .number = r.found->used_messages});
    verb_say(v, "%s is back, with its password, its quota and %" PRIu64 " messages", as, r.found->used_messages);
    return OK;
}

VERB(user_restore) = {
    .name = "user restore",
    .group = GROUP_RUNNING,
    .help = "restore the most recently removed account with this address; this is possible for "
            "storage.undelete_retention after the removal",
    .params = user_restore_params,
    .fields = user_restore_fields,
    .missing = PHRASE(
        "user.not_kept",
        "no such account is kept for restoring (see `pillarbox ctl user removed`, and storage.undelete_retention)"),
    .run = user_restore_run,
    .route = "POST /v1/users/{address}/restore",
    .role = ROLE_DOMAIN,
    .traits = VERB_LONG,
};
