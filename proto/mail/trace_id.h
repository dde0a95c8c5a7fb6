/* The form in which the trace keeps a Message-ID and a From, and in which it is asked for them. */
#pragma once

#include "proto/base/slice.h"

#define TRACE_FROM_BYTES_MAX 254  /* of TraceAuthor.header_from */
#define TRACE_CLIENT_BYTES_MAX 64 /* Bounds TraceAuthor.client. */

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
