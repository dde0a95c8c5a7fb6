/* stop (RFC 5228, 3.3) */
#include "frontend/sieve/engine/sieve_machine.h"

static enum err stop_run(struct sieve_call *call)
{
    sieve_machine_of(call)->flow = SIEVE_STOP;
    return OK;
}

SIEVE_COMMAND(stop) = {
    .name = "stop",
    .run = stop_run,
};
