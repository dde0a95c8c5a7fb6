#include "deploy/admin/verbs/recovery/mail.h"
#include "deploy/admin/verbs/tokens/bearer.h"

static const struct verb_param recovery_remove_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {"password", PARAM_SECRET, 0,
     "Current password of the user. An administrator must give a password only when removing their own recovery "
     "address.",
     .label = "Password"},
    VERB_LANGUAGE_PARAM,
    {NULL},
};

static enum err recovery_remove_run(struct verb *v)
{
    struct verb_recovery_user u;
    TRY(verb_recovery_user_find(v, verb_text(v, "address"), &u));
    TRY(verb_administrator_guard(v, "address", u.user.name));
    const Pb__Token *own = verb_bearer_token(v);
    if (!verb_has_role(v, ROLE_DOMAIN) || (own != NULL && !own->by_link && strcmp(own->mailbox, u.user.name) == 0)) {
        TRY(verb_password_confirm(v, "password", u.user.name));
    }
    TRY(verb_missing(
        v, verb_recovery_remove(v, &u), u.user.name,
        PHRASE("link_nothing_open",
               "the user has no recovery address, and no invitation or other unused link that can set the password")));
    if (u.has.confirmed != NULL) {
        verb_recovery_mail_notice(v, &u, "removed", u.has.confirmed->address);
    }
    return OK;
}

VERB(recovery_remove) = {
    .name = "recovery remove",
    .group = GROUP_USERS,
    .help = "remove a user's recovery address, and revoke the user's invitation and all other links that can set the "
            "password",
    .params = recovery_remove_params,
    .missing = VERB_NO_USER,
    .run = recovery_remove_run,
    .route = "POST /v1/users/{address}/recovery/remove",
    .role = ROLE_USER,
};
