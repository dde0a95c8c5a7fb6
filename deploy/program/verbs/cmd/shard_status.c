#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/ctl/ctl_out.h"

static enum err shards_print(struct verb *v, uint32_t first, uint32_t last, bool *out_whole)
{
    *out_whole = true;
    ctl_out_list(v, NULL);
    for (uint32_t i = first; i <= last; i++) {
        const Pb__ReadShardResult *s;
        TRY(verb_shard(v, i, &s));
        verb_shard_print(v, s);
        *out_whole = *out_whole && verb_shard_whole(s);
    }
    ctl_out_end(v);
    return OK;
}

static int shard_status_run(struct verb *v, int argc, char **argv)
{
    uint32_t last = 0;
    uint32_t first = 0;
    bool whole = false;
    if (argc > 1) {
        return CTL_USAGE;
    }
    enum err e = verb_shards(v, &last);
    if (e != OK) {
        return old_fail("shard status", "", e);
    }
    if (argc == 1) {
        if (!verb_shard_number(v, argv[0], &first)) {
            return 1;
        }
        last = first;
    }
    e = shards_print(v, first, last, &whole);
    if (e != OK) {
        return old_fail("shard status", "", e);
    }
    if (whole) {
        return 0;
    }
    return 1;
}

VERB(shard_status) = {
    .name = "shard status",
    .old_args = "[SHARD] [--json]",
    .help = "show each shard's replicas as its leader sees them: voters, standbys, how far they are behind (exit "
            "status 1 unless all are settled and up)",
    .old_run = shard_status_run,
};
