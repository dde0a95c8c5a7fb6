#include "deploy/admin/verbs/recovery/invitation.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/tokens/created.h"
#include "deploy/admin/verbs/users/change.h"
#include "deploy/admin/verbs/users/readers.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param user_disable_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {"dry_run", PARAM_FLAG, PARAM_OPTION,
     "Change nothing. Only check the request, and warn of tokens that would stop working and of mailboxes that nobody "
     "could read."},
    {NULL},
};

static enum err user_disable_run(struct verb *v)
{
    struct verb_user_row user;
    TRY(verb_user_row_find(v, verb_text(v, "address"), &user));
    TRY(verb_administrator_guard(v, "address", user.name));
    verb_invitations_end_warn(v, user.name);
    verb_unread_teams_warn(v, user.name);
    verb_tokens_user_end_warn(v, user.name);
    if (verb_given(v, "dry_run")) {
        verb_say(v, CODED("nothing_changed", "nothing was changed"));
        return OK;
    }
    return verb_user_disabled_set(v, &user, true);
}

VERB(user_disable) = {
    .name = "user disable",
    .group = GROUP_USERS,
    .help = "refuse a user's logins and end the user's sessions; mail is still delivered",
    .params = user_disable_params,
    .run = user_disable_run,
    .route = "POST /v1/users/{address}/disable",
    .role = ROLE_DOMAIN,
};
