/* Reasons of errors, for operators. A function that takes `struct buf *why` appends the reason when it fails. */
#pragma once

#include "proto/base/buf.h"

/* Appends the formatted reason to `why` and gives the error. If there is no memory for the reason, the error has to say
 * enough. */
#define EXPLAIN(why, error, ...) explain_error(buf_printf((why), __VA_ARGS__), (error))

static inline enum err explain_error(enum err ignored, enum err e)
{
    (void)ignored;
    return e;
}
