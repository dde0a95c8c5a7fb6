/* Applies users' lists of senders in an SMTP session. Blocks in the directory, whose answers are cached. */
#pragma once

#include "frontend/mail/screen/sender_lists.h"
#include "frontend/smtp/session/smtp_session.h"

/* Refuses a RCPT whose targets all block the envelope's sender. r: before forwards are followed. */
struct smtp_status smtp_lists_rcpt(struct smtp_session *s, const Pb__ReadResolveResult *r);

/* What a target's lists say of a message that has arrived: blocked mail goes to Junk, and allowed mail is kept from
 * there and from greylisting. header: its fields. verdicts: NULL when it was not verified. */
MUST_CHECK enum err smtp_sender_lists_check(struct smtp_session *s, const struct smtp_target *t, struct slice header,
                                            const struct verdicts *verdicts, enum sender_listed *out);
