/* Users' own allowlists and blocklists of senders. Blocks in the directory, whose answers are cached. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/verify/verdict.h"
#include "proto/schema/setting.pb-c.h"

enum sender_listed { SENDER_LISTED_NOT, SENDER_LISTED_BLOCKED, SENDER_LISTED_ALLOWED };

struct sender_lists {
    const Pb__Senders *senders;
    struct backend *backend; /* says where a sender's detail begins. NULL: at any "+" */
    const char *owner;       /* the user's address */
};

/* Of the entries that fit an address, the most specific one counts. A message is blocked if its envelope's sender or
 * one of its authors is. Else it is allowed if the sender or its only author is, and the verdicts prove that address's
 * domain or are NULL. */
MUST_CHECK enum err sender_lists_match(const struct sender_lists *lists, const char *reverse_path, struct slice header,
                                       const struct verdicts *verdicts, enum sender_listed *out);

/* Who a message says that it is from. */
struct sender_claims {
    const char *reverse_path;
    struct slice header;
    const struct verdicts *verdicts; /* NULL if the message was not verified. */
};

/* Reads a user's lists and matches the message against them. Fails as backend_call does. */
MUST_CHECK enum err sender_lists_check(struct backend *b, const char *name, struct account_id account,
                                       const struct sender_claims *from, enum sender_listed *out);
