#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tokens/totp.h"

static const struct verb_param totp_remove_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {NULL},
};

static enum err totp_remove_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    TRY(verb_user_find(v, verb_text(v, "address"), &user));
    TRY(verb_administrator_guard(v, "address", user->name));
    return verb_totp_remove(v, user->name);
}

VERB(totp_remove) = {
    .name = "totp remove",
    .group = GROUP_CUSTOMERS,
    .help = "remove a user's second factor, so that a user who has lost the authenticator can sign in to the console "
            "with the password alone",
    .params = totp_remove_params,
    .missing = PHRASE("no_authenticator", "the user has no authenticator (TOTP second factor) to remove"),
    .run = totp_remove_run,
    .route = "DELETE /v1/users/{address}/totp",
    .role = ROLE_DOMAIN,
};
