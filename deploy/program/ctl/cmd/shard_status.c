#include "deploy/program/ctl/ctl_nodes.h"
#include "deploy/program/ctl/ctl_out.h"

static enum err shards_print(struct ctl *c, uint32_t first, uint32_t last, bool *out_whole)
{
    *out_whole = true;
    ctl_out_list(c, NULL);
    for (uint32_t i = first; i <= last; i++) {
        const Pb__ReadShardResult *s;
        TRY(ctl_shard(c, i, &s));
        ctl_shard_print(c, s);
        *out_whole = *out_whole && ctl_shard_whole(s);
    }
    ctl_out_end(c);
    return OK;
}

static int shard_status_run(struct ctl *c, int argc, char **argv)
{
    uint32_t last = 0;
    uint32_t first = 0;
    bool whole = false;
    if (argc > 1) {
        return CTL_USAGE;
    }
    enum err e = ctl_shards(c, &last);
    if (e != OK) {
        return ctl_fail("shard status", "", e);
    }
    if (argc == 1) {
        if (!ctl_shard_number(c, argv[0], &first)) {
            return 1;
        }
        last = first;
    }
    e = shards_print(c, first, last, &whole);
    if (e != OK) {
        return ctl_fail("shard status", "", e);
    }
    if (whole) {
        return 0;
    }
    return 1;
}

CTL_CMD(shard_status) = {
    .name = "shard status",
    .args = "[SHARD] [--json]",
    .help = "show each shard's replicas as its leader sees them: voters, standbys, how far they are behind (exit "
            "status 1 unless all are settled and up)",
    .run = shard_status_run,
};
