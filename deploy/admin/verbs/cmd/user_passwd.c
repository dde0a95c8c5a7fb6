#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/recovery/invitation.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/users/change.h"
#include "deploy/admin/verbs/users/credentials.h"

static const struct verb_param user_passwd_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {"none", PARAM_FLAG, PARAM_OPTION,
     "Turn the user's password off, so that only application passwords and tokens work.", .role = ROLE_DOMAIN},
    {"old_password", PARAM_SECRET, 0, "The user's current password. Only the API requires it.",
     .label = "Old password"},
    VERB_PASSWORD_PARAM,
    {NULL},
};

static enum err external_password_refuse(struct verb *v, const struct verb_user_row *user)
{
    const Pb__ResolvedTarget *found;
    TRY(verb_account_find(v, user->name, &found));
    if (verb_password_is_external(found, user->row->credentials)) {
        verb_code(v, "external_password");
        return verb_fail(v, ERR_PERM, NULL,
                         CODED("password.elsewhere", "this user's password is checked by an external authentication "
                                                     "server; change the password on that server"));
    }
    return OK;
}

static enum err own_password_take(struct verb *v, const struct verb_user_row *user, Pb__Credentials *out)
{
    struct verb_password password;
    TRY(verb_password_take(v, "password", &password));
    TRY(external_password_refuse(v, user));
    TRY(verb_password_confirm(v, "old_password", user->name));
    return verb_password_make(v, &password, out);
}

static enum err user_passwd_run(struct verb *v)
{
    struct verb_user_row user;
    Pb__Credentials made = PB__CREDENTIALS__INIT;
    TRY(verb_user_row_find(v, verb_text(v, "address"), &user));
    if (verb_given(v, "none")) {
        TRY(verb_require(v, FEATURE_APP_PASSWORDS));
        TRY(verb_administrator_guard(v, "address", user.name));
        made.password_off = true;
    } else if (v->caller->principal != NULL) {
        TRY(own_password_take(v, &user, &made));
    } else {
        TRY(verb_credentials(v, &made));
        TRY(verb_recovery_warn(v, user.name));
    }
    verb_invitations_end_warn(v, user.name);
    return verb_user_credentials_set(v, &user, &made);
}

VERB(user_passwd) = {
    .name = "user passwd",
    .group = GROUP_USERS,
    .help = "set a user's password from a prompt or stdin; sessions that used the old password are closed",
    .summary = "set a user's password; sessions that used the old password are closed",
    .params = user_passwd_params,
    .missing = VERB_NO_USER,
    .run = user_passwd_run,
    .route = "POST /v1/users/{address}/password",
    .role = ROLE_USER,
};
