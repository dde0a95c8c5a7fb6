/* addflag [<variable>] <flags> (RFC 5232, 3.2) */
#include "frontend/sieve/engine/sieve_flags.h"

static enum err addflag_run(struct sieve_call *call)
{
    return sieve_flags_change(call, SIEVE_FLAGS_ADD, call->positions[1].strings, call->positions[1].n_strings);
}

SIEVE_COMMAND(addflag) = {
    .name = "addflag",
    .extension = SIEVE_EXT_IMAP4FLAGS,
    .positions = {{"variable", SIEVE_VARIABLE, .optional = true}, {"flags", SIEVE_STRINGS}},
    .run = addflag_run,
};
