/* ereject <reason> (RFC 5429, 2.1) */
#include "frontend/sieve/engine/sieve_machine.h"

static enum err ereject_run(struct sieve_call *call)
{
    return sieve_refusal_add(call, (struct sieve_action){.kind = SIEVE_ACTION_REJECT, .ereject = true});
}

SIEVE_COMMAND(ereject) = {
    .name = "ereject",
    .extension = SIEVE_EXT_EREJECT,
    .positions = {{"reason", SIEVE_STRING}},
    .effect = SIEVE_REFUSES,
    .delivery_only = true,
    .run = ereject_run,
};
