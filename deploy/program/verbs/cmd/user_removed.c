#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/users/removed.h"

static enum err removed_print(struct verb *v, struct shard_id shard, const Pb__RemovedAccount *a, void *user)
{
    (void)shard;
    (void)user;
    CTL_ROW(v, {CTL_TEXT("user", a->name)}, {CTL_NUMBER("account", a->account)},
            {CTL_TIME("removed", a->removed_ms / 1000)}, {CTL_NUMBER("messages", a->used_messages)},
            {CTL_BYTES("bytes", a->used_bytes)});
    return OK;
}

static int user_removed_run(struct verb *v, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    ctl_out_list(v, NULL);
    enum err e = verb_removed_list(v, "", removed_print, NULL);
    if (e != OK) {
        return old_fail("user", "removed", e);
    }
    ctl_out_end(v);
    return 0;
}

VERB(user_removed) = {
    .name = "user removed",
    .args = "[--json]",
    .help = "list the removed accounts that `user restore` can bring back",
    .run = user_removed_run,
};
