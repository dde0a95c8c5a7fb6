/* The call stack of a thread that has received a signal, in a form that addr2line resolves with the debug symbols. */
#pragma once

#include <signal.h>
#include <stddef.h>

#define BACKTRACE_TEXT_BYTES 1000 /* fits into one value of a log line */

/* Addresses, innermost first and separated by spaces. "0x1a2b" is an address in the program's file, and
 * "libc.so.6+0x1a2b" one in a library. Any value outside the code is written as "?", because an overwritten stack may
 * contain mail. Return addresses are reduced by one, so that they resolve to the line of the call. */
struct backtrace {
    char text[BACKTRACE_TEXT_BYTES];
    size_t n;
};

/* Records where the program and its libraries are loaded. Call it once, before the other functions. */
void backtrace_prepare(void);
/* Returns the program's GNU build id in hex, or "" if it has none. */
const char *backtrace_build_id(void);
/* Appends the frames of the interrupted code to `out`. Call it in the signal's handler. A damaged stack can make this
 * function fault or abort; `out` then has the frames found so far, and `context` may have been changed. */
void backtrace_collect(ucontext_t *context, struct backtrace *out);
