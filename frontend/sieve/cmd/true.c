/* true (RFC 5228, 5.10) */
#include "frontend/sieve/engine/sieve_command.h"

static enum err true_test(struct sieve_call *call, bool *out_result)
{
    (void)call;
    *out_result = true;
    return OK;
}

SIEVE_COMMAND(true) = {
    .name = "true",
    .test = true_test,
};
