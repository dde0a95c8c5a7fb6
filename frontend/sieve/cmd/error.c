/* error <message> (RFC 5463, 5) */
#include "frontend/sieve/engine/sieve_machine.h"

static enum err error_run(struct sieve_call *call)
{
    struct slice message = slice_sub(call->positions[0].text, 0, sizeof(sieve_machine_of(call)->problem.text));
    if (message.n == 0) {
        return sieve_fail(call, "the script has ended with \"error\"");
    }
    return sieve_fail(call, "%.*s", (int)message.n, (const char *)message.p);
}

SIEVE_COMMAND(error) = {
    .name = "error",
    .extension = SIEVE_EXT_IHAVE,
    .positions = {{"message", SIEVE_STRING}},
    .run = error_run,
};
