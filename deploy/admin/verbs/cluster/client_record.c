#include "deploy/admin/verbs/cluster/client_record.h"

#include "proto/base/clock.h"

const struct verb_param verb_client_params[] = {
    {"ip", PARAM_TEXT, PARAM_SUBJECT, "IPv4 or IPv6 address of the client."},
    {NULL},
};

enum err verb_client_address(struct verb *v, struct network_address *out)
{
    if (network_address_parse(slice_str(verb_text(v, "ip")), out) != OK) {
        return verb_refuse(
            v, "ip", CODED("value.ip_address", "the value must be an IP address, such as 192.0.2.7 or 2001:db8::7"));
    }
    return OK;
}

enum err verb_client_shard(struct verb *v, uint64_t key, struct shard_id *out)
{
    Pb__MapSince no_rows = PB__MAP_SINCE__INIT;
    Pb__ReadMap req = PB__READ_MAP__INIT;
    const Pb__ReadMapResult *map = NULL;
    req.since = &no_rows;
    TRY(verb_directory_call(v, rpc_map(&req, &map)));
    uint32_t shards =
        map->cluster != NULL && map->cluster->first_shards != 0 ? map->cluster->first_shards : map->shards;
    *out = abuse_shard_of(key, abuse_shards(u32_max(shards, 1)));
    return OK;
}

enum err verb_client_allowlisted_until(struct verb *v, const struct network_address *a, uint64_t *out_ms)
{
    Pb__ReadGuardRecall req = PB__READ_GUARD_RECALL__INIT;
    const Pb__ReadGuardRecallResult *record = NULL;
    struct shard_id shard;
    req.kind = CLIENT_RECORD_ALLOWLIST;
    req.key = abuse_key(ABUSE_TOPIC_ALLOWLIST, ABUSE_ADDRESS, network_address_client(a));
    TRY(verb_client_shard(v, req.key, &shard));
    TRY(verb_call(v, shard, (struct account_id){0}, rpc_guard_recall(&req, &record)));
    const uint64_t lifetime_ms = client_record_lifetime_ms(CLIENT_RECORD_ALLOWLIST);
    *out_ms = 0;
    if (record->n_at_ms == 1 && record->n_withdrawn == 1 && !record->withdrawn[0] &&
        record->at_ms[0] + lifetime_ms > clock_wall_ms(clock_system())) {
        *out_ms = record->at_ms[0] + lifetime_ms;
    }
    return OK;
}
