#include "frontend/sieve_host/script_compile.h"

#include "frontend/net/fiber.h"
#include "proto/base/outage.h"

/* Scripts up to this size are compiled in one go, and are never refused. */
#define SMALL_BYTES_MAX (32 * 1024)
/* The compiler needs many times the size of a script, and keeps that while it pauses. */
#define COMPILING_BYTES_MAX (2 * SIEVE_SCRIPT_BYTES_MAX)

static size_t compiling_bytes; /* of all loops; atomic */

enum err script_compile(struct slice text, struct buf *out_program, struct sieve_problem *out_problem)
{
    if (text.n <= SMALL_BYTES_MAX) {
        fiber_yield();
        return sieve_compile(text, out_program, out_problem);
    }
    enum err e = ERR_OVERLOAD;
    if (__atomic_add_fetch(&compiling_bytes, text.n, __ATOMIC_RELAXED) <= COMPILING_BYTES_MAX) {
        e = sieve_compile_pausing(text, fiber_yield, out_program, out_problem);
    } else {
        outage_note(OUTAGE_SIEVE);
    }
    (void)__atomic_sub_fetch(&compiling_bytes, text.n, __ATOMIC_RELAXED);
    return e;
}
