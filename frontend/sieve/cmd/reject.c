/* reject <reason> (RFC 5429, 2.2) */
#include "frontend/sieve/engine/sieve_machine.h"

static enum err reject_run(struct sieve_call *call)
{
    return sieve_refusal_add(call, (struct sieve_action){.kind = SIEVE_ACTION_REJECT});
}

SIEVE_COMMAND(reject) = {
    .name = "reject",
    .extension = SIEVE_EXT_REJECT,
    .positions = {{"reason", SIEVE_STRING}},
    .effect = SIEVE_REFUSES,
    .delivery_only = true,
    .run = reject_run,
};
