#include "deploy/program/ctl/ctl_senders.h"

static int sender_block_run(struct ctl *c, int argc, char **argv)
{
    static const struct ctl_senders_verb verb = {.what = "sender block", .edit = ctl_senders_put};
    return ctl_senders_verb_run(c, &verb, argc, argv);
}

CTL_CMD(sender_block) = {
    .name = "sender block",
    .args = CTL_SENDERS_ARGS,
    .help = "refuse these senders' mail for a user, or put it into Junk; --file: those of a file (-: stdin)",
    .run = sender_block_run,
};
