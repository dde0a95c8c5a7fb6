#include "deploy/program/ctl/ctl_nodes.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_session.h"

static enum err all_list(struct ctl *c, bool *io_partial)
{
    uint32_t shards;
    TRY(ctl_shards(c, &shards));
    for (struct shard_id shard = {1}; shard.v <= shards; shard.v++) {
        TRY(ctl_session_rows(c, shard, (struct account_id){0}, io_partial));
    }
    return OK;
}

static enum err user_list(struct ctl *c, const char *name, bool *io_partial)
{
    struct shard_id shard;
    struct account_id account;
    TRY(ctl_account(c, name, &shard, &account));
    return ctl_session_rows(c, shard, account, io_partial);
}

static int session_list_run(struct ctl *c, int argc, char **argv)
{
    const char *user = "";
    bool partial = false;
    enum err e;
    if (argc > 1) {
        return CTL_USAGE;
    }
    ctl_out_list(c, NULL);
    if (argc == 1) {
        user = argv[0];
        e = user_list(c, user, &partial);
    } else {
        e = all_list(c, &partial);
    }
    if (e != OK) {
        return ctl_level_fail("session list", user, e);
    }
    ctl_out_end(c);
    if (partial) {
        return ctl_session_partial("session list");
    }
    return 0;
}

CTL_CMD(session_list) = {
    .name = "session list",
    .args = "[ADDRESS] [--json]",
    .help = "show who is logged in on all frontends: protocol, client, TLS, since when, which frontend",
    .run = session_list_run,
};
