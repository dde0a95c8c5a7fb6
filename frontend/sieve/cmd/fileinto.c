/* fileinto [:copy] [:create] [:flags <list>] [:specialuse <use> / :mailboxid <id>] <mailbox> (RFC 5228, 4.1) */
#include "frontend/sieve/engine/sieve_machine.h"

static const struct sieve_tag fileinto_tags[] = {
    {.name = "copy", .extension = SIEVE_EXT_COPY},
    {.name = NULL},
};

static enum err fileinto_check(struct sieve_call *call)
{
    return sieve_copy_check(call, &call->positions[0]);
}

static enum err fileinto_run(struct sieve_call *call)
{
    struct sieve_copy copy;
    TRY(sieve_copy_read(call, &call->positions[0], &copy));
    if (!sieve_has_tag(call, "copy")) {
        sieve_implicit_keep_cancel(call);
    }
    return sieve_copy_store(call, copy);
}

SIEVE_COMMAND(fileinto) = {
    .name = "fileinto",
    .extension = SIEVE_EXT_FILEINTO,
    .tags = {fileinto_tags, sieve_tags_copy},
    .positions = {{"mailbox", SIEVE_STRING}},
    .effect = SIEVE_DELIVERS,
    .check = fileinto_check,
    .run = fileinto_run,
};
