/* setflag [<variable>] <flags> (RFC 5232, 3.1) */
#include "frontend/sieve/engine/sieve_flags.h"

static enum err setflag_run(struct sieve_call *call)
{
    return sieve_flags_change(call, SIEVE_FLAGS_SET, call->positions[1].strings, call->positions[1].n_strings);
}

SIEVE_COMMAND(setflag) = {
    .name = "setflag",
    .extension = SIEVE_EXT_IMAP4FLAGS,
    .positions = {{"variable", SIEVE_VARIABLE, .optional = true}, {"flags", SIEVE_STRINGS}},
    .run = setflag_run,
};
