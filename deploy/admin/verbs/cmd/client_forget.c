#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/cluster/client_record.h"
#include "deploy/admin/verbs/verb.h"

static enum err client_forget_run(struct verb *v)
{
    Pb__OpGuardRemember op = PB__OP_GUARD_REMEMBER__INIT;
    protobuf_c_boolean withdrawn = true;
    struct network_address a;
    struct shard_id shard;
    uint64_t until_ms;
    TRY(verb_client_address(v, &a));
    uint64_t key = abuse_key(ABUSE_TOPIC_ALLOWLIST, ABUSE_ADDRESS, network_address_client(&a));
    op.kind = CLIENT_RECORD_ALLOWLIST;
    op.keys = &key;
    op.withdrawn = &withdrawn;
    op.n_keys = op.n_withdrawn = 1;
    TRY(verb_client_allowlisted_until(v, &a, &until_ms));
    TRY(verb_client_shard(v, key, &shard));
    verb_audit(v, verb_text(v, "ip"), until_ms != 0 ? "known_good=yes" : "known_good=no", "known_good=no");
    return verb_call(v, shard, (struct account_id){0}, rpc_guard_remember(&op));
}

VERB(client_forget) = {
    .name = "client forget",
    .group = GROUP_RECEIVING,
    .help = "remove an IP address from the automatic allowlist; it can be added again after an hour",
    .params = verb_client_params,
    .run = client_forget_run,
    .route = "DELETE /v1/clients/{ip}",
    .role = ROLE_PROVIDER,
};
