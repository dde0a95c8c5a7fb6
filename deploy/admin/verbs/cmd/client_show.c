#include "deploy/admin/verbs/cluster/client_record.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_cell count_cells[] = {
    {"what", CELL_TEXT, "Name of the abuse protection counter, such as `connections_per_minute`."},
    {"address", CELL_NUMBER, "Value of the abuse protection counter for the client's IP address.",
     .before = "\taddress="},
    {"network", CELL_NUMBER,
     "Value of the abuse protection counter for the network that contains the client's IP address.",
     .before = "\tnetwork="},
    {NULL},
};

static const struct verb_cell client_show_fields[] = {
    {"known_good", CELL_BOOL, "Whether the IP address is on the automatic allowlist."},
    {"until", CELL_TIME, "Time at which the IP address expires from the allowlist."},
    {"counts", CELL_LIST, "Abuse protection counters for the client, summed over all frontends.", count_cells},
    {NULL},
};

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
    const Pb__ReadGuardCountResult *sums = NULL;
    struct shard_id shard;
    uint32_t zero = 0;
    req.keys = &key;
    req.values = req.keep_ms = &zero;
    req.n_keys = req.n_values = req.n_keep_ms = 1;
    TRY(verb_client_shard(v, key, &shard));
    TRY(verb_call(v, shard, (struct account_id){0}, rpc_guard_count(&req, &sums)));
    *out = sums->n_others == 1 ? sums->others[0] : 0;
    return OK;
}

static enum err client_show_run(struct verb *v)
{
    struct network_address a;
    uint64_t until_ms;
    TRY(verb_client_address(v, &a));
    TRY(verb_client_allowlisted_until(v, &a, &until_ms));
    VERB_FIELDS(v, {"known_good", .flag = until_ms != 0},
                {"until", .seconds = (int64_t)(until_ms / 1000), .none = until_ms == 0});
    verb_list(v, "counts");
    for (size_t i = 0; i < sizeof(measures) / sizeof(measures[0]); i++) {
        uint32_t address;
        uint32_t network;
        TRY(count_read(v, abuse_key(measures[i].topic, ABUSE_ADDRESS, network_address_client(&a)), &address));
        TRY(count_read(v, abuse_key(measures[i].topic, ABUSE_NETWORK, network_address_network(&a)), &network));
        VERB_ROW(v, {"what", .text = measures[i].name}, {"address", .number = address}, {"network", .number = network});
    }
    return OK;
}

VERB(client_show) = {
    .name = "client show",
    .group = GROUP_RECEIVING,
    .help = "show whether an IP address is on the automatic allowlist, and the frontends' counters for the address and "
            "its network",
    .params = verb_client_params,
    .fields = client_show_fields,
    .forms = FORMS_ALL,
    .run = client_show_run,
    .route = "GET /v1/clients/{ip}",
    .role = ROLE_PROVIDER,
};
