/* Recognises a message that its user sends again. Only on a fiber. */
#pragma once

#include "frontend/mail/spool/spooled_message.h"
#include "frontend/smtp/envelope/smtp_envelope.h"

/* Returns a hash of the recipients, the subject and the body. It leaves out what a mail program generates for each
 * attempt: the other header fields, and MIME boundaries. Returns 0 if the message cannot be read. */
uint64_t smtp_retry_hash(const struct smtp_envelope *e, const struct spooled_message *mail);
