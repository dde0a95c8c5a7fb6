/* return (RFC 6609, 3.3) */
#include "frontend/sieve/engine/sieve_machine.h"

static enum err return_run(struct sieve_call *call)
{
    sieve_machine_of(call)->flow = SIEVE_RETURN;
    return OK;
}

/* clang-format off */
SIEVE_COMMAND(return) = {
    .name = "return",
    .extension = SIEVE_EXT_INCLUDE,
    .run = return_run,
};
/* clang-format on */
