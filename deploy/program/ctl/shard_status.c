#include <stdio.h>

#include "deploy/program/ctl_list.h"
#include "deploy/program/ctl_nodes.h"
#include "deploy/program/ctl_out.h"

static void print_json(const Pb__ReadShardResult *s)
{
    printf("{\"shard\":%u,\"leader\":%llu,\"term\":%llu,\"settled\":%s,\"servers\":[", s->shard,
           (unsigned long long)s->leader, (unsigned long long)s->term, ctl_json_bool(s->settled));
    for (size_t i = 0; i < s->n_servers; i++) {
        const Pb__ShardServer *v = s->servers[i];
        if (i > 0) {
            putchar(',');
        }
        printf("{\"node\":%llu,\"voter\":%s,\"behind\":%llu}", (unsigned long long)v->node, ctl_json_bool(v->voter),
               (unsigned long long)v->behind);
    }
    fputs("]}", stdout);
}

static enum err shards_print(struct ctl *c, uint32_t first, uint32_t last, bool json, bool *out_whole)
{
    *out_whole = true;
    for (uint32_t i = first; i <= last; i++) {
        const Pb__ReadShardResult *s;
        TRY(ctl_shard(c, i, &s));
        ctl_json_next(json, i - first);
        if (json) {
            print_json(s);
        } else {
            ctl_shard_print(s);
        }
        *out_whole = *out_whole && ctl_shard_whole(s);
    }
    return OK;
}

static int shard_status_run(struct ctl *c, int argc, char **argv)
{
    uint32_t last = 0;
    uint32_t first = 0;
    bool whole = false;
    bool json = ctl_out_form(c) == CTL_JSON;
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
    e = shards_print(c, first, last, json, &whole);
    if (e != OK) {
        return ctl_fail("shard status", "", e);
    }
    ctl_json_end(json, 1);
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
