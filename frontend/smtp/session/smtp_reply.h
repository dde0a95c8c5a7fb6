/* The one way a reply is written. */
#pragma once

#include "frontend/smtp/syntax/smtp_status.h"

struct smtp_session;

/* Writes "code enhanced text". A 5xx counts as an error of the client: late ones slow it down, too many end in 421. The
 * error that comes back ends the session (the peer is gone, or errors_hard). */
MUST_CHECK enum err smtp_reply_status(struct smtp_session *s, struct smtp_status st);
MUST_CHECK enum err smtp_reply(struct smtp_session *s, int code, const char *enhanced, const char *text);
/* The same, and the end: always an error. */
MUST_CHECK enum err smtp_reply_close(struct smtp_session *s, int code, const char *enhanced, const char *text);

/* Writes the refusal of a RCPT. It does not count towards the 421 if the client has logged in, or if the transaction
 * has an accepted recipient. That holds for up to recipients_max refusals. */
MUST_CHECK enum err smtp_reply_refused_rcpt(struct smtp_session *s, struct smtp_status st);
/* Call it when a message is accepted, so that the errors of a long session do not add up. */
void smtp_reply_forget_errors(struct smtp_session *s);
