/* Decides on a message that has arrived whole: by DMARC, then by the filters, then by its recipients' own lists. */
#pragma once

#include "frontend/mail/spool/spooled_message.h"
#include "frontend/smtp/session/smtp_session.h"
#include "frontend/verify/verdict.h"

/* Exports zeros before the first use. */
void smtp_verdict_metrics_register(void);
/* With 250 the envelope says which copies go to Junk, or that the message is discarded. Filters may have changed it.
 * Logs and counts the decision. Blocks. verdicts: NULL when it was not verified. */
struct smtp_status smtp_verdict(struct smtp_session *s, struct spooled_message *mail, const struct verdicts *verdicts);
