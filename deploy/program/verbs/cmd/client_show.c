#include "deploy/program/verbs/cluster/client_record.h"
#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/ctl/ctl_out.h"

static const struct {
    const char *name;
    enum abuse_topic topic;
} measures[] = {
    {"connections", ABUSE_TOPIC_OPEN},
    {"connections_per_minute", ABUSE_TOPIC_CONNECTS},
    {"messages_per_minute", ABUSE_TOPIC_MESSAGES},
    {"bad_recipients_per_minute", ABUSE_TOPIC_BAD_RECIPIENTS},
    {"failed_logins_per_minute", ABUSE_TOPIC_BAD_LOGINS},
};

/* Asks as a frontend that has counted nothing. */
static enum err count_read(struct verb *v, uint64_t key, uint32_t *out)
{
    Pb__ReadGuardCount req = PB__READ_GUARD_COUNT__INIT;
    ProtobufCMessage *reply;
    struct shard_id shard;
    uint32_t zero = 0;
    req.keys = &key;
    req.values = req.keep_ms = &zero;
    req.n_keys = req.n_values = req.n_keep_ms = 1;
    TRY(verb_client_shard(v, key, &shard));
    TRY(verb_call(v, shard, (struct account_id){0}, METHOD_GUARD_COUNT, &req.base, &reply));
    const Pb__ReadGuardCountResult *sums = (const Pb__ReadGuardCountResult *)(const void *)reply;
    *out = sums->n_others == 1 ? sums->others[0] : 0;
    return OK;
}

static enum err client_print(struct verb *v, const struct network_address *a)
{
    uint64_t until_ms;
    TRY(verb_client_allowlisted_until(v, a, &until_ms));
    ctl_out_object(v);
    CTL_FIELDS(v, {CTL_BOOL("known_good", until_ms)}, {CTL_TIME("until", until_ms / 1000), .none = until_ms == 0});
    ctl_out_list(v, "counts");
    for (size_t i = 0; i < sizeof(measures) / sizeof(measures[0]); i++) {
        uint32_t address;
        uint32_t network;
        TRY(count_read(v, abuse_key(measures[i].topic, ABUSE_ADDRESS, network_address_client(a)), &address));
        TRY(count_read(v, abuse_key(measures[i].topic, ABUSE_NETWORK, network_address_network(a)), &network));
        CTL_ROW(v, {CTL_TEXT("what", measures[i].name)}, {CTL_NUMBER("address", address), .before = "\taddress="},
                {CTL_NUMBER("network", network), .before = "\tnetwork="});
    }
    ctl_out_end(v);
    ctl_out_end(v);
    return OK;
}

static int client_show_run(struct verb *v, int argc, char **argv)
{
    struct network_address a;
    if (argc != 1 || !verb_guard_address("client show", argv[0], &a)) {
        return CTL_USAGE;
    }
    enum err e = client_print(v, &a);
    if (e != OK) {
        return old_level_fail("client show", argv[0], e);
    }
    return 0;
}

VERB(client_show) = {
    .name = "client show",
    .old_args = "IP [--json]",
    .help = "show whether an address is known good, and what the frontends have counted of it and of its network",
    .old_run = client_show_run,
};
