#include "deploy/admin/verbs/cluster/shards.h"

static enum err shard_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    uint32_t last;
    TRY(verb_shards(v, &last)); /* this failure is the verb's, not the shard's */
    return verb_shard_check(v, p, text, out);
}

static const struct verb_param shard_status_params[] = {
    {"shard", PARAM_NUMBER, PARAM_POSITION, "Show only this shard. Shard 0 is the directory of domains and users.",
     .check = shard_check},
    {NULL},
};

static enum err shard_status_run(struct verb *v)
{
    const uint32_t first = (uint32_t)verb_number(v, "shard");
    uint32_t last = first;
    bool whole = true;
    struct verb_unsound unsound;
    TRY(verb_unsound_find(v, &unsound));
    if (!verb_given(v, "shard")) {
        TRY(verb_shards(v, &last));
    }
    for (uint32_t i = first; i <= last; i++) {
        const Pb__ReadShardResult *s;
        TRY(verb_shard(v, i, &s));
        verb_shard_row(v, s, &unsound);
        whole = whole && verb_shard_whole(s, &unsound);
    }
    if (!whole) {
        return verb_end_unhealthy(v, ERR_UNAVAILABLE);
    }
    return OK;
}

VERB(shard_status) = {
    .name = "shard status",
    .group = GROUP_CLUSTER,
    .help = "show each shard's replicas as its leader sees them: voters, standbys (non-voting replicas), and their "
            "replication lag (exit status 1 unless every shard has all its replicas, and they are up and undamaged)",
    .summary = "show each shard's replicas as its leader sees them: voters, standbys (non-voting replicas), and their "
               "replication lag",
    .params = shard_status_params,
    .rows = verb_shard_cells,
    .forms = FORMS_ALL,
    .run = shard_status_run,
    .route = "GET /v1/replicas",
};
