#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/users/session.h"

static enum err all_list(struct verb *v, bool *io_partial)
{
    uint32_t shards;
    TRY(verb_shards(v, &shards));
    for (struct shard_id shard = {1}; shard.v <= shards; shard.v++) {
        TRY(verb_session_rows(v, shard, (struct account_id){0}, io_partial));
    }
    return OK;
}

static enum err user_list(struct verb *v, const char *name, bool *io_partial)
{
    struct shard_id shard;
    struct account_id account;
    TRY(verb_account(v, name, &shard, &account));
    return verb_session_rows(v, shard, account, io_partial);
}

static int session_list_run(struct verb *v, int argc, char **argv)
{
    const char *user = "";
    bool partial = false;
    enum err e;
    if (argc > 1) {
        return CTL_USAGE;
    }
    ctl_out_list(v, NULL);
    if (argc == 1) {
        user = argv[0];
        e = user_list(v, user, &partial);
    } else {
        e = all_list(v, &partial);
    }
    if (e != OK) {
        return old_level_fail("session list", user, e);
    }
    ctl_out_end(v);
    if (partial) {
        return verb_session_partial("session list");
    }
    return 0;
}

VERB(session_list) = {
    .name = "session list",
    .old_args = "[ADDRESS] [--json]",
    .help = "show who is logged in on all frontends: protocol, client, TLS, since when, which frontend",
    .old_run = session_list_run,
};
