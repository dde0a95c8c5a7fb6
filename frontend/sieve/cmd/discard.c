/* discard (RFC 5228, 4.4) */
#include "frontend/sieve/engine/sieve_machine.h"

static enum err discard_run(struct sieve_call *call)
{
    sieve_implicit_keep_cancel(call);
    return OK;
}

SIEVE_COMMAND(discard) = {
    .name = "discard",
    .run = discard_run,
};
