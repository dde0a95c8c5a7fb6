/* The copy of a submitted message in its sender's Sent folder (submission.sent_copy). A full mailbox leaves it out, and
 * makes no bounce. Calls block. */
#pragma once

#include "frontend/mail/spool/spooled_message.h"
#include "frontend/smtp/session/smtp_session.h"

/* Before the commit. A copy that has the recipients' bytes becomes one more recipient of the request. */
MUST_CHECK enum err smtp_sent_add(struct smtp_session *s, struct arena *arena, Pb__OpSend *io_op);
/* After the commit. A copy with Bcc has a body of its own, which no recipient can reach. The message is accepted by
 * then, so a failure is only logged. */
void smtp_sent_store_with_bcc(struct smtp_session *s, const struct spooled_message *mail);
