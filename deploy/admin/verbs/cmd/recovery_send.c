#include "deploy/admin/verbs/recovery/link.h"
#include "deploy/admin/verbs/recovery/mail.h"

static const struct verb_param recovery_send_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "the user"},
    VERB_LANGUAGE_PARAM,
    {NULL},
};

static enum err recovery_send_run(struct verb *v)
{
    struct verb_recovery_user u;
    bool counts;
    TRY(verb_recovery_user_find(v, verb_text(v, "address"), &u));
    TRY(verb_recovery_require_open(v, &u));
    TRY(verb_recovery_address_counts(v, &u, u.has.confirmed, &counts));
    if (!counts) {
        return verb_fail_on(v, ERR_NOTFOUND, "address", u.user.name, "the user has no confirmed recovery address");
    }
    return verb_link_give(v, &u, &(struct verb_link){.kind = LINK_RESET, .to = u.has.confirmed});
}

/* The API runs it for strangers, after it has answered (api_resets.h). */
VERB(recovery_send) = {
    .name = "recovery send",
    .group = GROUP_USERS,
    .help = "mail a link for a new password to a user's recovery address, or say why that cannot be done",
    .params = recovery_send_params,
    .missing = VERB_NO_USER,
    .run = recovery_send_run,
};
