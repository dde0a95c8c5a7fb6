#include "deploy/program/verbs/directory/senders.h"

static int sender_allow_run(struct verb *v, int argc, char **argv)
{
    static const struct verb_senders_kind command = {.what = "sender allow", .edit = verb_senders_put, .allows = true};
    return verb_senders_run(v, &command, argc, argv);
}

VERB(sender_allow) = {
    .name = "sender allow",
    .old_args = VERB_SENDERS_ARGS,
    .help = "keep these senders' authenticated mail out of a user's Junk; --file: those of a file (-: stdin)",
    .old_run = sender_allow_run,
};
