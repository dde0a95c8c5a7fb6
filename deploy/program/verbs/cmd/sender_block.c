#include "deploy/program/verbs/directory/senders.h"

static int sender_block_run(struct verb *v, int argc, char **argv)
{
    static const struct verb_senders_kind command = {.what = "sender block", .edit = verb_senders_put};
    return verb_senders_run(v, &command, argc, argv);
}

VERB(sender_block) = {
    .name = "sender block",
    .old_args = VERB_SENDERS_ARGS,
    .help = "refuse these senders' mail for a user, or put it into Junk; --file: those of a file (-: stdin)",
    .old_run = sender_block_run,
};
