/* ReadGrowth: the shards that are being added and split, and how many names the directory has in each shard. */
#include "proto/schema/growth.pb-c.h"
#include "storage/directory/cluster.h"
#include "storage/directory/counts.h"
#include "storage/method/read.h"

static enum err counts_add(struct read_context *rc, const struct store *s, Pb__ReadGrowthResult *answer)
{
    struct dir_counts counts;
    TRY(dir_counts_get(s, LEVEL_FIRST, &counts));
    answer->n_accounts = counts.shards;
    answer->accounts = arena_calloc(rc->arena, (size_t)counts.shards + 1, sizeof(*answer->accounts));
    TRY_ALLOC(answer->accounts);
    for (uint32_t i = 0; i < counts.shards; i++) {
        TRY(dir_counts_of(s, &counts, (struct shard_id){i + 1}, &answer->accounts[i]));
    }
    return OK;
}

static enum err growth_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                           struct buf *attach)
{
    const struct store s = method_store(rc);
    Pb__ReadGrowthResult answer = PB__READ_GROWTH_RESULT__INIT;
    struct dir_cluster cluster;
    struct slice growth;
    (void)request;
    (void)attach;
    TRY(dir_cluster_get(&s, rc->arena, &cluster));
    TRY(dir_growth_pack(&cluster.growth, cluster.shards, rc->arena, &growth));
    TRY(counts_add(rc, &s, &answer));
    answer.shards = cluster.shards;
    answer.growth = pb_bytes(growth);
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(growth) = {
    .method = METHOD_GROWTH,
    .run = growth_run,
};
