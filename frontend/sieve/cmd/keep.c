/* keep [:flags <list>] (RFC 5228, 4.3; RFC 5232, 5) */
#include "frontend/sieve/engine/sieve_flags.h"

static const struct sieve_tag keep_tags[] = {
    {.name = "flags", .type = SIEVE_STRINGS, .extension = SIEVE_EXT_IMAP4FLAGS},
    {.name = NULL},
};

static enum err keep_run(struct sieve_call *call)
{
    struct sieve_copy copy = {.mailbox = NULL, .special_use = ""};
    TRY(sieve_flags_of_tag(call, &copy.flags));
    sieve_implicit_keep_cancel(call);
    return sieve_copy_store(call, copy);
}

SIEVE_COMMAND(keep) = {
    .name = "keep",
    .tags = {keep_tags},
    .effect = SIEVE_DELIVERS,
    .run = keep_run,
};
