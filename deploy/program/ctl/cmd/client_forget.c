#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_guard.h"
#include "deploy/program/ctl/ctl_nodes.h"

static enum err good_withdraw(struct ctl *c, const char *text, const struct network_address *a)
{
    Pb__OpGuardRemember op = PB__OP_GUARD_REMEMBER__INIT;
    uint64_t key = guard_key(GUARD_TOPIC_GOOD, GUARD_ADDRESS, network_address_client(a));
    protobuf_c_boolean withdrawn = true;
    struct shard_id shard;
    uint64_t until_ms;
    op.kind = GUARD_NOTE_GOOD;
    op.keys = &key;
    op.withdrawn = &withdrawn;
    op.n_keys = op.n_withdrawn = 1;
    TRY(ctl_guard_good_until(c, a, &until_ms));
    TRY(ctl_guard_shard(c, key, &shard));
    ctl_audit(c, text, until_ms != 0 ? "known_good=yes" : "known_good=no", "known_good=no");
    return ctl_call(c, shard, (struct account_id){0}, METHOD_GUARD_REMEMBER, &op.base, NULL);
}

static int client_forget_run(struct ctl *c, int argc, char **argv)
{
    struct network_address a;
    if (argc != 1 || !ctl_guard_address("client forget", argv[0], &a)) {
        return CTL_USAGE;
    }
    enum err e = good_withdraw(c, argv[0], &a);
    if (e != OK) {
        return ctl_level_fail("client forget", argv[0], e);
    }
    return 0;
}

CTL_CMD(client_forget) = {
    .name = "client forget",
    .args = "IP",
    .help = "make an address unknown again; after an hour it can become known good anew",
    .run = client_forget_run,
};
