#include "frontend/smtp/session/smtp_session.h"
#include "frontend/smtp/smtp_state.h"

static enum err rset_run(struct smtp_session *s, struct slice args)
{
    (void)args;
    smtp_session_reset(s);
    return smtp_reply(s, 250, "2.0.0", "ok");
}

SMTP_CMD(rset) = {
    .name = "RSET",
    .roles = SMTP_ROLES_ALL,
    .states = SMTP_STATES_ALL,
    .args = SMTP_ARGS_NONE,
    .run = rset_run,
};
