/* A session's state changes by these four functions only. */
#pragma once

#include "frontend/smtp/session/smtp_session.h"

/* A step of the transaction, to MAIL, RCPT or CHUNKS. A command that enters one which may not follow has a fault:
 * it is logged, the client hears 421, and the error ends the session. */
MUST_CHECK enum err smtp_session_enter(struct smtp_session *s, enum smtp_state state);
/* Forgets the transaction: READY, but START stays START. */
void smtp_session_reset(struct smtp_session *s);
/* After a greeting by HELO, EHLO or LHLO: READY. */
void smtp_session_greet(struct smtp_session *s, struct slice helo, bool extended);
/* START, at the banner and after XCLIENT and STARTTLS: nothing said in the clear counts (RFC 3207, 4.2). */
void smtp_session_forget(struct smtp_session *s);
