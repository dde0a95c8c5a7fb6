#include "deploy/admin/verbs/recovery/link.h"
#include "deploy/admin/verbs/recovery/mail.h"
#include "deploy/admin/verbs/tokens/bearer.h"

static const struct verb_param recovery_add_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    VERB_LINK_TO_PARAM(PARAM_ARG, "Another email address of the same person, to be used as the recovery address."),
    {"password", PARAM_SECRET, 0, "Current password of the user. Required only in the API.", .label = "Password"},
    VERB_LANGUAGE_PARAM,
    {NULL},
};

static enum err recovery_add_run(struct verb *v)
{
    struct verb_recovery_user u;
    Pb__RecoveryAddress to;
    struct verb_link link = {.kind = LINK_CONFIRMATION, .to = &to};
    TRY(verb_recovery_user_find(v, verb_text(v, "address"), &u));
    TRY(verb_administrator_guard(v, "address", u.user.name));
    TRY(verb_recovery_require_open(v, &u));
    if (v->caller->principal != NULL) {
        TRY(verb_password_confirm(v, "password", u.user.name));
    }
    TRY(verb_link_recipient_take(v, &u, &to));
    TRY(verb_link_give(v, &u, &link));
    verb_link_loopback_warn(v);
    if (!verb_recovery_may_mail(&u)) {
        verb_warn(
            v, CODED("link_needs_factor",
                     "this user is an administrator without a second factor, so no password reset link will be mailed "
                     "to the recovery address until the user has set up a second factor"));
    }
    return OK;
}

VERB(recovery_add) = {
    .name = "recovery add",
    .group = GROUP_USERS,
    .help = "send a confirmation link to a user's new recovery address; once confirmed, that address can be used to "
            "reset a forgotten password",
    .params = recovery_add_params,
    .missing = VERB_NO_USER,
    .run = recovery_add_run,
    .route = "POST /v1/users/{address}/recovery",
    .role = ROLE_USER,
};
