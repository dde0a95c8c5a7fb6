#include "deploy/program/ctl/ctl_senders.h"

static int sender_allow_run(struct ctl *c, int argc, char **argv)
{
    static const struct ctl_senders_verb verb = {.what = "sender allow", .edit = ctl_senders_put, .allows = true};
    return ctl_senders_verb_run(c, &verb, argc, argv);
}

CTL_CMD(sender_allow) = {
    .name = "sender allow",
    .args = CTL_SENDERS_ARGS,
    .help = "keep these senders' authenticated mail out of a user's Junk; --file: those of a file (-: stdin)",
    .run = sender_allow_run,
};
