/* Users' own allowlists and blocklists of senders. Blocks in the directory, whose answers are cached. */
#pragma once

#include "frontend/smtp/session/smtp_session.h"
#include "frontend/verify/verdict.h"
#include "proto/schema/setting.pb-c.h"

enum smtp_listed { SMTP_LISTED_NOT, SMTP_LISTED_BLOCKED, SMTP_LISTED_ALLOWED };

struct smtp_lists {
    const Pb__Senders *senders;
    struct backend *backend; /* says where a sender's detail begins. NULL: at any "+" */
    const char *owner;       /* the user's address */
};

/* Of the entries that fit an address, the most specific one counts. A message is blocked if its envelope's sender or
 * one of its authors is. Else it is allowed if the sender or its only author is, and the verdicts prove that address's
 * domain or are NULL. */
MUST_CHECK enum err smtp_lists_match(const struct smtp_lists *lists, const char *reverse_path, struct slice header,
                                     const struct verdicts *verdicts, enum smtp_listed *out);

/* Refuses a RCPT whose targets all block the envelope's sender. r: before forwards are followed. */
struct smtp_status smtp_lists_rcpt(struct smtp_session *s, const Pb__ReadResolveResult *r);

/* What a target's lists say of a message that has arrived: blocked mail goes to Junk, and allowed mail is kept from
 * there and from greylisting. header: its fields. verdicts: NULL when it was not verified. */
MUST_CHECK enum err smtp_sender_lists_check(struct smtp_session *s, const struct smtp_target *t, struct slice header,
                                            const struct verdicts *verdicts, enum smtp_listed *out);
