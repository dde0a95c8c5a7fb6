/* Users' own lists of senders. Blocks in the directory, whose answers are cached. */
#ifndef FRONTEND_SMTP_SMTP_LISTS_H
#define FRONTEND_SMTP_SMTP_LISTS_H

#include "frontend/smtp/smtp_session.h"
#include "frontend/verify/verdict.h"

#ifdef __cplusplus
extern "C" {
#endif

enum smtp_listed { SMTP_LISTED_NOT, SMTP_LISTED_BLOCKED, SMTP_LISTED_ALLOWED };

/* What a target's lists say of a message that has arrived: blocked mail goes to Junk, and allowed mail is kept from
 * there and from greylisting. header: its fields. verdicts: NULL when it was not verified. */
MUST_CHECK enum err smtp_lists_judge(struct smtp_session *s, const struct smtp_target *t, struct slice header,
                                     const struct verdicts *verdicts, enum smtp_listed *out);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SMTP_SMTP_LISTS_H */
