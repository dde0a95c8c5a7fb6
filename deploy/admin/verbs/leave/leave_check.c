#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/context/wording.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/leave/leave.h"
#include "deploy/admin/verbs/recovery/invitation.h"
#include "deploy/admin/verbs/tokens/created.h"
#include "deploy/admin/verbs/users/leaver.h"
#include "deploy/admin/verbs/users/readers.h"
#include "proto/base/minmax.h"
#include "storage/mailbox/key.h"

/* The caller's own token would end half way. */
static enum err caller_check(struct verb *v, const struct verb_leave *l)
{
    const Pb__Token *own = verb_bearer_token(v);
    if (own == NULL || (own->maker_account != l->user.id.v && strcmp(own->mailbox, l->user.name) != 0)) {
        return OK;
    }
    verb_code(v, "own_account");
    return verb_fail(
        v, ERR_PERM, "address",
        CODED("leave_own",
              "cannot mark your own user, or the user who created your token, as having left, because your "
              "token would stop working before the command finishes; ask another administrator"));
}

static bool is_on_source(const Pb__ReadAccountResult *row)
{
    return row->remote != NULL && (row->remote->remote || row->remote->frozen);
}

static enum err local_require(struct verb *v, const char *param, const Pb__ReadAccountResult *row)
{
    if (!is_on_source(row)) {
        return OK;
    }
    verb_code(v, "remote_account");
    return verb_fail(
        v, ERR_LOCKED, param,
        CODED("leave_moving address",
              "the mail of %s is still on its old server, so folders cannot be copied from or to that mailbox, "
              "and the mailbox cannot be removed; wait until the account has been switched to this cluster"),
        verb_safe(&v->arena, row->name));
}

/* --- the forward --- */

/* Such as a mistyped colleague, or a list of which the leaver is the only member. Other customers' addresses are not
 * looked up, also not behind an alias. */
static enum err target_check(struct verb *v, const struct verb_leave *l, const char *target)
{
    const Pb__ReadResolveResult *r;
    bool visible;
    TRY(verb_in_scope(v, target, &visible));
    if (!visible) {
        return OK;
    }
    TRY(verb_resolve(v, target, &r));
    if (r->forwarded != NULL && (r->n_targets != 1 || r->targets[0]->account != l->user.id.v)) {
        r = r->forwarded;
    }
    bool reaches = r->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL || verb_resolved_is_large(r);
    for (size_t i = 0; i < r->n_targets; i++) {
        reaches = reaches || r->targets[i]->account != l->user.id.v;
    }
    for (size_t i = 0; i < r->n_nobody && !reaches; i++) {
        TRY(verb_in_scope(v, r->nobody[i], &visible));
        reaches = !visible;
    }
    if (reaches) {
        return OK;
    }
    verb_code(v, "forward_reaches_nobody");
    return verb_fail(
        v, ERR_INVAL, "forward",
        CODED("leave_nobody address",
              "cannot forward to %s: mail for that address reaches nobody, or only the user who is leaving"),
        verb_safe(&v->arena, target));
}

/* A first run removes the user's own forward. But an administrator has chosen the forward of an earlier leaver, so it
 * ends only on request. It is not simply kept, because an interrupted first run may have left the user's own. */
static enum err earlier_forward_check(struct verb *v, const struct verb_leave *l)
{
    struct verb_targets forward;
    if (verb_given(v, "forward") || verb_cleared(v, "forward")) {
        return OK;
    }
    TRY(verb_alias_get(v, l->user.name, &forward));
    if (!l->has_left || forward.n == 0) {
        return OK;
    }
    return verb_fail(v, ERR_INVAL, "forward",
                     CODED("leave.has_forward address",
                           "the user has left earlier, and the mail is forwarded to %s; repeat --forward to keep that "
                           "forward, or give it an empty value to end the forward"),
                     verb_safe(&v->arena, forward.list[0]));
}

static enum err forward_check(struct verb *v, const struct verb_leave *l, uint64_t tenant_id)
{
    const struct verb_texts targets = verb_texts(v, "forward");
    const Pb__Tenant *tenant;
    TRY(earlier_forward_check(v, l));
    for (size_t i = 0; i < targets.n; i++) {
        TRY(target_check(v, l, targets.list[i]));
    }
    if (targets.n == 0 || !l->remove || tenant_id == 0) {
        return OK;
    }
    TRY(verb_tenant_by_id(v, tenant_id, &tenant));
    return verb_room_require(v, DIR_ALIASES, tenant, 1);
}

/* --- the colleague --- */

static enum err colleague_find(struct verb *v, struct verb_leave *l, uint64_t tenant_id)
{
    const Pb__ResolvedTarget *colleague = NULL;
    TRY(store_optional(verb_account_find(v, verb_text(v, "folders_to"), &colleague)));
    if (colleague == NULL || colleague->account == l->user.id.v || colleague->tenant != tenant_id) {
        verb_code(v, "no_colleague");
        return verb_fail(v, ERR_INVAL, "folders_to",
                         CODED("leave_colleague", "the folders can be copied only to another user of the same tenant"));
    }
    l->copy = (struct verb_folder_copy){
        l->user, {.id = {colleague->account}, .shard = {colleague->shard}}, verb_text_or(v, "folder", l->user.name)};
    snprintf(l->copy.to.name, sizeof(l->copy.to.name), "%s", colleague->name);
    if (strchr(l->copy.parent, '/') != NULL) {
        return verb_fail(
            v, ERR_INVAL, "folder",
            CODED("leave.needs_folder",
                  "the copied folders need a parent folder, which is named after the leaving user's address by "
                  "default, but "
                  "this address contains `/` and cannot be used as a folder name; specify a name with --folder"));
    }
    return OK;
}

static bool has_room(const Pb__ReadAccountResult *row, uint64_t messages, uint64_t bytes)
{
    return (row->quota_messages == 0 || messages <= u64_minus(row->quota_messages, row->used_messages)) &&
           (row->quota_bytes == 0 || bytes <= u64_minus(row->quota_bytes, row->used_bytes));
}

/* What an earlier run has copied needs no further room. */
static enum err colleague_check(struct verb *v, struct verb_leave *l, const Pb__ReadAccountResult *leaver)
{
    const Pb__ReadAccountResult *row;
    char size[VERB_SIZE_TEXT_BYTES];
    TRY(verb_account_read(v, l->copy.to.shard, l->copy.to.id, &row));
    TRY(local_require(v, "folders_to", row));
    if (!l->dry_run && has_room(row, leaver->used_messages, leaver->used_bytes)) {
        return OK;
    }
    TRY(verb_folders_compare(v, &l->copy, &l->counts));
    if (has_room(row, l->counts.missing, l->counts.missing_bytes)) {
        return OK;
    }
    verb_code(v, "colleague_quota");
    return verb_fail(v, ERR_LIMIT, "folders_to",
                     CODED("leave_quota address messages size",
                           "cannot copy the folders: the quota of %s is too small for the %" PRIu64
                           " messages (%s in total) that must be copied; raise that quota first"),
                     verb_safe(&v->arena, row->name), l->counts.missing, verb_size_text(l->counts.missing_bytes, size));
}

/* --- warnings --- */

static void new_mail_warn(struct verb *v, const struct verb_leave *l)
{
    const struct verb_texts targets = verb_texts(v, "forward");
    for (size_t i = 0; i < targets.n; i++) {
        if (verb_address_is_unread(v, targets.list[i], l->user.name)) {
            verb_warn(
                v,
                CODED("leave.unread_forward address",
                      "nobody will read the mail that is forwarded to %s, because no user who can sign in has access "
                      "to the mailboxes that receive it"),
                verb_safe(&v->arena, targets.list[i]));
        }
    }
    if (targets.n > 0 && verb_require(v, FEATURE_LEAVER_FORWARD) == ERR_UNSUPPORTED) {
        verb_warn(
            v, CODED("leave.level",
                     "some nodes run an older version, so the forward cannot be limited to the user's personal mail. "
                     "If a catch-all, rule or list later sends mail to this user, that mail will be forwarded too. To "
                     "prevent that, upgrade all nodes and repeat the operation"));
    }
    if (targets.n == 0 && !l->remove && verb_mailbox_is_unread(v, l->user.name, l->user.name)) {
        verb_unread_warn(v, l->user.name);
    }
}

static void stored_mail_warn(struct verb *v, const struct verb_leave *l)
{
    if (l->copy.parent != NULL && verb_mailbox_is_unread(v, l->copy.to.name, l->user.name)) {
        verb_warn(
            v,
            CODED("leave.unread_folders address",
                  "nobody can read the folders that are copied to %s, because no user who can sign in has access to "
                  "that mailbox"),
            verb_safe(&v->arena, l->copy.to.name));
    }
    if (l->deleted_messages > 0) {
        verb_warn(v,
                  CODED("leave.deleted n",
                        "%" PRIu64
                        " messages will be deleted with the mailbox. If you copied the folders to another user "
                        "earlier, any messages that arrived after that were not copied and will be lost"),
                  l->deleted_messages);
    }
}

enum err verb_leave_check(struct verb *v, struct verb_leave *l)
{
    const Pb__ReadAccountResult *row;
    const Pb__HostedDomain *domain;
    TRY(caller_check(v, l));
    TRY(verb_account_read(v, l->user.shard, l->user.id, &row));
    if (l->remove || verb_given(v, "folders_to")) {
        TRY(verb_require(v, FEATURE_LEAVERS));
        TRY(local_require(v, "address", row));
    } else if (is_on_source(row)) {
        verb_warn(v,
                  CODED("leave.remote",
                        "the account is remote (its mail is still on the old server), and this command does not change "
                        "the password, scripts or automatic reply on that server"));
    }
    TRY(verb_domain_owner(v, l->user.name, &domain));
    if (verb_require(v, FEATURE_LEAVER_FORWARD) != ERR_UNSUPPORTED) {
        TRY(verb_leaver_is_marked(v, l->user.name, &l->has_left));
    }
    TRY(verb_leave_settings_check(v, l));
    TRY(forward_check(v, l, domain->tenant));
    l->tenant = domain->tenant;
    if (verb_given(v, "folders_to")) {
        TRY(colleague_find(v, l, domain->tenant));
        TRY(colleague_check(v, l, row));
    } else if (l->remove) {
        l->deleted_messages = row->used_messages;
        l->deleted_bytes = row->used_bytes;
    }
    new_mail_warn(v, l);
    stored_mail_warn(v, l);
    verb_unread_teams_warn(v, l->user.name);
    verb_invitations_end_warn(v, l->user.name);
    verb_tokens_user_end_warn(v, l->user.name);
    return OK;
}
