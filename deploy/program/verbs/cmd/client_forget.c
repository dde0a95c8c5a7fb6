#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/cluster/client_record.h"
#include "deploy/program/verbs/cluster/nodes.h"

static enum err good_withdraw(struct verb *v, const char *text, const struct network_address *a)
{
    Pb__OpGuardRemember op = PB__OP_GUARD_REMEMBER__INIT;
    uint64_t key = abuse_key(ABUSE_TOPIC_ALLOWLIST, ABUSE_ADDRESS, network_address_client(a));
    protobuf_c_boolean withdrawn = true;
    struct shard_id shard;
    uint64_t until_ms;
    op.kind = CLIENT_RECORD_ALLOWLIST;
    op.keys = &key;
    op.withdrawn = &withdrawn;
    op.n_keys = op.n_withdrawn = 1;
    TRY(verb_client_allowlisted_until(v, a, &until_ms));
    TRY(verb_client_shard(v, key, &shard));
    verb_audit(v, text, until_ms != 0 ? "known_good=yes" : "known_good=no", "known_good=no");
    return verb_call(v, shard, (struct account_id){0}, METHOD_GUARD_REMEMBER, &op.base, NULL);
}

static int client_forget_run(struct verb *v, int argc, char **argv)
{
    struct network_address a;
    if (argc != 1 || !verb_guard_address("client forget", argv[0], &a)) {
        return CTL_USAGE;
    }
    enum err e = good_withdraw(v, argv[0], &a);
    if (e != OK) {
        return old_level_fail("client forget", argv[0], e);
    }
    return 0;
}

VERB(client_forget) = {
    .name = "client forget",
    .old_args = "IP",
    .help = "make an address unknown again; after an hour it can become known good anew",
    .old_run = client_forget_run,
};
