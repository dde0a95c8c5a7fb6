/* The form in which the trace keeps a Message-ID, a From and the cause of a refusal, and in which it is asked for them.
 */
#pragma once

#include "proto/base/slice.h"

#define TRACE_FROM_BYTES_MAX 254  /* of TraceAuthor.header_from */
#define TRACE_CLIENT_BYTES_MAX 64 /* Bounds TraceAuthor.client. */

/* Frontends refuse with these texts, by which the trace recognises the cause. */
#define REFUSAL_BLOCKED_TEXT "the recipient takes no mail from this sender"
#define REFUSAL_SPAM_TEXT "message refused as spam"

/* What lies between the first "<" and the next ">". A value without them stays as it is. */
static inline struct slice trace_id_bare(struct slice value)
{
    const size_t open = slice_find(value, '<');
    if (open >= value.n) {
        return value;
    }
    value = slice_sub(value, open + 1, value.n);
    return slice_sub(value, 0, slice_find(value, '>'));
}
