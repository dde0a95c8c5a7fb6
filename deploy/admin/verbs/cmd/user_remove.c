#include <inttypes.h>

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/accounts/removed.h"
#include "deploy/admin/verbs/aliases/shorter_name.h"
#include "deploy/admin/verbs/apply/nested.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tokens/created.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/users/change.h"
#include "deploy/admin/verbs/users/memberships.h"
#include "deploy/admin/verbs/users/properties.h"
#include "deploy/admin/verbs/users/readers.h"
#include "deploy/admin/verbs/users/remove.h"
#include "proto/base/scope.h"
#include "storage/mailbox/key.h"

/* The check of the address refuses "", which verb_removed_list takes for all. */
static const struct verb_param user_remove_params[] = {
    {"address", PARAM_ADDRESS, PARAM_SUBJECT, "Email address of the user."},
    {"erase", PARAM_FLAG, PARAM_OPTION,
     "Permanently delete every account that has had this address, so that none of them can be restored."},
    {"from_aliases", PARAM_FLAG, PARAM_OPTION,
     "If the user is removed already, take the address off the aliases and forwards that still name it."},
    {"dry_run", PARAM_FLAG, PARAM_OPTION,
     "Change nothing. Only count the mail that would be deleted, and warn if the removal would leave a mailbox that "
     "nobody can read."},
    {NULL},
};

static const struct verb_cell user_remove_fields[] = {
    {"kept", CELL_BOOL, "Whether the removed account is retained, so that `user restore` can restore it."},
    {"queued_recipients", CELL_NUMBER, "Number of recipients of the user's outgoing mail, which stays in the queue."},
    {"held_recipients", CELL_NUMBER,
     "Number of those recipients whose mail is held until an administrator releases or drops it."},
    {"deleted_messages", CELL_NUMBER, "Number of messages that would be deleted. Returned only with `dry_run`."},
    {"deleted_bytes", CELL_BYTES, "Total size of the messages that would be deleted. Returned only with `dry_run`."},
    {NULL},
};

static enum err removal_precondition(struct verb *v, const char *address)
{
    struct verb_user_row user;
    struct property_value has[PROPERTY_N];
    uint64_t version;
    if (v->caller->if_match == NULL && v->caller->if_none_match == NULL) { /* the name may have no account */
        return OK;
    }
    TRY(verb_user_row_find(v, address, &user));
    TRY(verb_user_properties(v, user.name, user.row, has, &version));
    return verb_precondition(v, true, version);
}

static enum err removal_effects_warn(struct verb *v, const char *address)
{
    const Pb__ResolvedTarget *user = NULL;
    TRY(store_optional(verb_account_find(v, address, &user)));
    if (user == NULL) {
        return OK;
    }
    if (!verb_is_nested(v)) {
        verb_unread_teams_warn(v, user->name);
    }
    verb_tokens_user_end_warn(v, user->name);
    return OK;
}

static enum err membership_preview(struct verb *v, struct verb_membership *m, void *)
{
    bool in_view;
    TRY(verb_in_view(v, m->alias, &in_view));
    if (in_view) {
        verb_say(v, "would be taken off %s%s", verb_safe(&v->arena, m->alias),
                 m->has_others ? "" : ", which has no other target");
    }
    return OK;
}

static enum err removal_preview(struct verb *v, const char *address)
{
    struct verb_user_row user;
    SCOPED(verb_memberships_close) struct verb_memberships aliases = {.tenant = 0};
    struct verb_removal r = {.erase = false};
    TRY(verb_user_row_find(v, address, &user));
    TRY(verb_removal_queued(v, user.shard, user.account, &r));
    verb_removal_queued_warn(v, address, &r);
    VERB_FIELDS(v, {"queued_recipients", .number = r.queued}, {"held_recipients", .number = r.held},
                {"deleted_messages", .number = user.row->used_messages},
                {"deleted_bytes", .number = user.row->used_bytes});
    verb_say(v, "nothing was changed; messages that would be deleted: %" PRIu64, user.row->used_messages);
    TRY(verb_memberships_open(v, address, &aliases));
    TRY(verb_memberships_warn(v, &aliases, (struct verb_memberships_leave){.dry_run = true}));
    return verb_memberships_visit(v, &aliases, membership_preview, NULL);
}

/* Takes an address that nobody has off the aliases that still name it. Returns ERR_NOTFOUND if there are none, and no
 * removed account has had the address. */
static enum err left_memberships_end(struct verb *v, const char *address)
{
    SCOPED(verb_memberships_close) struct verb_memberships aliases = {.tenant = 0};
    bool unused;
    TRY(verb_address_is_unused(v, address, &unused));
    if (!unused) {
        return ERR_NOTFOUND;
    }
    TRY(verb_memberships_open(v, address, &aliases));
    if (aliases.found == NULL && aliases.leaving->next == NULL) {
        bool removed = false;
        TRY(verb_removed_had_name(v, aliases.user, &removed));
        if (removed) {
            return OK;
        }
        return ERR_NOTFOUND;
    }
    return verb_transition_finish(v, &(struct verb_transition){.kind = TRANSITION_USER_REMOVAL, .name = aliases.user});
}

static enum err user_remove_run(struct verb *v)
{
    const char *address = verb_text(v, "address");
    struct verb_removal r = {.erase = verb_given(v, "erase")};
    TRY(verb_user_removal_check(v, "address", address));
    TRY(removal_precondition(v, address));
    TRY(removal_effects_warn(v, address));
    if (verb_given(v, "dry_run")) {
        return removal_preview(v, address);
    }
    enum err e = verb_user_remove(v, address, &r);
    if (e == ERR_NOTFOUND && verb_given(v, "from_aliases")) {
        e = left_memberships_end(v, address);
    }
    TRY(e);
    VERB_FIELDS(v, {"kept", .flag = r.kept}, {"queued_recipients", .number = r.queued},
                {"held_recipients", .number = r.held});
    if (r.kept) {
        verb_say(v, "%s is kept for storage.undelete_retention; `pillarbox ctl user restore` brings it back", address);
    }
    verb_freed_address_warn(v, address);
    return OK;
}

VERB(user_remove) = {
    .name = "user remove",
    .group = GROUP_USERS,
    .help = "delete an account and its mail, except for queued outgoing mail, and take the user off aliases and "
            "forwards; with --erase, nothing is retained for `user restore`",
    .params = user_remove_params,
    .fields = user_remove_fields,
    .missing = VERB_NO_USER,
    .run = user_remove_run,
    .route = "DELETE /v1/users/{address}",
    .role = ROLE_DOMAIN,
};
