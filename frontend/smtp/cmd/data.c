#include "frontend/smtp/smtp_data.h"

static enum err data_run(struct smtp_session *s, struct slice args)
{
    (void)args;
    if (s->envelope.options.binary) { /* RFC 3030, 3 */
        return smtp_reply(s, 503, "5.5.1", "BODY=BINARYMIME needs BDAT");
    }
    if (s->state == SMTP_STATE_MAIL) {
        return smtp_data_refuse_unaddressed(s);
    }
    return smtp_data_run(s);
}

/* RFC 5321, 4.1.1.4 */
SMTP_CMD(data) = {
    .name = "DATA",
    .roles = SMTP_ROLES_ALL,
    .states = SMTP_STATE_MAIL | SMTP_STATE_RCPT,
    .args = SMTP_ARGS_NONE,
    .order = "MAIL and RCPT first, and no BDAT",
    .last = true,
    .run = data_run,
};
