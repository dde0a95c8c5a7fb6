#include "deploy/admin/verbs/apply/nested.h"
#include "deploy/admin/verbs/recovery/link.h"
#include "deploy/admin/verbs/recovery/mail.h"
#include "deploy/admin/verbs/tokens/bearer.h"

static const struct verb_param user_invite_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    VERB_LINK_TO_PARAM(PARAM_OPTION | PARAM_NULLABLE,
                       "Another email address of the invited user, to which the invitation link is mailed."),
    VERB_LANGUAGE_PARAM,
    {NULL},
};

static const struct verb_cell user_invite_fields[] = {
    {"url", CELL_TEXT, "Single-use link at which the user chooses a password."},
    {"expires", CELL_TIME, "Time at which the invitation link expires if it has not been used."},
    {"mailed", CELL_BOOL,
     "Whether the invitation link was mailed to the address in `to`. The link is never mailed if the user is an "
     "administrator without a second factor.",
     .only = FORM_JSON},
    {NULL},
};

/* The guard comes after the user's rights are read, so the link is bound to none that the guard has not seen. */
static enum err user_invite_run(struct verb *v)
{
    struct verb_recovery_user u;
    Pb__RecoveryAddress to;
    struct verb_link link = {.kind = LINK_INVITATION};
    TRY(verb_recovery_user_find(v, verb_text(v, "address"), &u));
    TRY(verb_administrator_guard(v, "address", u.user.name));
    TRY(verb_recovery_require_open(v, &u));
    if (verb_given(v, "to")) {
        TRY(verb_link_recipient_take(v, &u, &to));
        link.to = &to;
    }
    TRY(verb_link_give(v, &u, &link));
    if (link.mailed && !verb_is_nested(v)) { /* An import warns once for all its invitations. */
        verb_link_loopback_warn(v);
    }
    verb_created(v);
    if (verb_form(v) == FORM_LINES) {
        verb_say(v, "%s", link.url);
        return OK;
    }
    VERB_FIELDS(v, {"url", .text = link.url}, {"expires", .seconds = link.expires_s}, {"mailed", .flag = link.mailed});
    return OK;
}

VERB(user_invite) = {
    .name = "user invite",
    .group = GROUP_USERS,
    .help = "create a link with which a user chooses a password; it replaces any earlier invitation",
    .params = user_invite_params,
    .fields = user_invite_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = user_invite_run,
    .route = "POST /v1/users/{address}/invitation",
    .role = ROLE_DOMAIN,
};
