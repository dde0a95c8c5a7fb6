/* Mail to our SRS addresses (frontend/sign/srs.h). RCPT takes them from any sender, since other servers verify the
 * sender of a forward that way. Only automatic mail is passed back, and that is known when the header has come. */
#pragma once

#include "frontend/smtp/envelope/smtp_envelope.h"
#include "frontend/smtp/session/smtp_reply.h"
#include "frontend/smtp/syntax/smtp_head.h"

bool smtp_srs_is_addressed(const struct smtp_envelope *e);
/* Whether a further recipient must wait for another transaction. A bounce for an SRS address may be replaced, so it
 * cannot share its content with other recipients. */
bool smtp_srs_needs_own_transaction(const struct smtp_envelope *e, bool is_srs);
/* After smtp_srs_check: whether the message may be a bounce, and goes to the sender behind an SRS address. */
bool smtp_srs_passes_bounce_back(const struct smtp_envelope *e);

/* Whether the message may go to those of its recipients that are SRS addresses; 250 if there are none. Any other
 * status refuses it for all recipients, as SMTP has one reply. Called once for a message, which it counts.
 * At the address of a private forward, it leaves only the owner as the target of a bounce, and only the sender as the
 * target of a reply. The header must have ended. Blocks in the directory. */
struct smtp_status smtp_srs_check(struct smtp_session *s, const struct smtp_head *head);
