/* false (RFC 5228, 5.6) */
#include "frontend/sieve/engine/sieve_command.h"

static enum err false_test(struct sieve_call *call, bool *out_result)
{
    (void)call;
    *out_result = false;
    return OK;
}

SIEVE_COMMAND(false) = {
    .name = "false",
    .test = false_test,
};
