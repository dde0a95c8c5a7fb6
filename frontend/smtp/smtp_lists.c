#include "frontend/smtp/smtp_lists.h"

enum err smtp_lists_judge(struct smtp_session *s, const struct smtp_target *t, struct slice header,
                          const struct verdicts *verdicts, enum smtp_listed *out)
{
    (void)s;
    (void)t;
    (void)header;
    (void)verdicts;
    *out = SMTP_LISTED_NOT;
    return OK;
}
