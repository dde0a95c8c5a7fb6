#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_removed.h"

static enum err removed_print(struct ctl *c, struct shard_id shard, const Pb__RemovedAccount *a, void *user)
{
    (void)shard;
    (void)user;
    CTL_ROW(c, {CTL_TEXT("user", a->name)}, {CTL_NUMBER("account", a->account)},
            {CTL_TIME("removed", a->removed_ms / 1000)}, {CTL_NUMBER("messages", a->used_messages)},
            {CTL_BYTES("bytes", a->used_bytes)});
    return OK;
}

static int user_removed_run(struct ctl *c, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    ctl_out_list(c, NULL);
    enum err e = ctl_removed_list(c, "", removed_print, NULL);
    if (e != OK) {
        return ctl_fail("user", "removed", e);
    }
    ctl_out_end(c);
    return 0;
}

CTL_CMD(user_removed) = {
    .name = "user removed",
    .args = "[--json]",
    .help = "list the removed accounts that `user restore` can bring back",
    .run = user_removed_run,
};
