/* Whether a source's refusal will pass by itself. Exchange and Gmail say that in words, and have no code for it. Pure.
 */
#pragma once

#include "proto/base/slice.h"

enum source_busy_kind {
    SOURCE_NOT_BUSY,
    SOURCE_THROTTLES,   /* the account has used up its share of the server for a while */
    SOURCE_DISCONNECTED /* the session has no mailbox behind it. A new one may have, unless a right is missing */
};

struct source_busy {
    enum source_busy_kind kind;
    uint64_t backoff_ms; /* that the server suggests. 0: none */
};

/* The text is that of NO, BAD, BYE or -ERR, or a sentence that quotes it. */
struct source_busy source_busy_of(struct slice text);
