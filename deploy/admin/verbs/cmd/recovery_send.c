#include "deploy/admin/verbs/recovery/link.h"
#include "deploy/admin/verbs/recovery/mail.h"

static const struct verb_param recovery_send_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    VERB_LANGUAGE_PARAM,
    {NULL},
};

static enum err recovery_send_run(struct verb *v)
{
    struct verb_recovery_user u;
    struct verb_link link = {.anonymous = false};
    TRY(verb_recovery_user_find(v, verb_text(v, "address"), &u));
    TRY(verb_link_give_reset(v, &u, &link));
    if (link.mailed) {
        verb_link_loopback_warn(v);
    } else {
        verb_say(v, "%s", link.url);
    }
    return OK;
}

VERB(recovery_send) = {
    .name = "recovery send",
    .group = GROUP_USERS,
    .help = "send a password reset link to a user's recovery address; for an administrator without a second factor, "
            "print the link instead",
    .params = recovery_send_params,
    .missing = VERB_NO_USER,
    .run = recovery_send_run,
};
