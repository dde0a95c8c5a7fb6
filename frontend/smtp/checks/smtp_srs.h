/* Mail to our SRS addresses (frontend/sign/srs.h). RCPT takes them from any sender, since other servers verify the
 * sender of a forward that way. Only automatic mail is passed back, and that is known when the header has come. */
#pragma once

#include "frontend/smtp/session/smtp_reply.h"

/* Whether the message may go to those of its recipients that are SRS addresses; 250 if there are none. Any other
 * status refuses it for all recipients, as SMTP has one reply. Called once for a message, which it counts.
 * auto_submitted: the header says that a program wrote it. */
struct smtp_status smtp_srs_check(struct smtp_session *s, bool auto_submitted);
