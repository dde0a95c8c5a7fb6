/* unmark, of the drafts before RFC 5232, which older webmail programs write */
#include "frontend/sieve/engine/sieve_flags.h"

static enum err unmark_run(struct sieve_call *call)
{
    struct slice flagged = slice_str("\\Flagged");
    return sieve_flags_change(call, SIEVE_FLAGS_REMOVE, &flagged, 1);
}

SIEVE_COMMAND(unmark) = {
    .name = "unmark",
    .extension = SIEVE_EXT_IMAPFLAGS,
    .run = unmark_run,
};
