/* OpSplitSet: ends splits, marks a shard as large, or changes when shards are split. ERR_INVAL. */
#include "storage/apply/directory/growth_op.h"

static void splits_keep(struct dir_growth *g, const struct dir_split *ended, bool others)
{
    uint32_t n = 0;
    for (uint32_t i = 0; others && i < g->n_splits; i++) {
        if (memcmp(&g->splits[i], ended, sizeof(*ended)) != 0) {
            g->splits[n++] = g->splits[i];
        }
    }
    memset(&g->splits[n], 0, (g->n_splits - n) * sizeof(g->splits[0]));
    g->n_splits = n;
}

static enum err split_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpSplitSet *req = request;
    struct dir_cluster *c = plan;
    struct dir_growth *g = &c->growth;
    if (ox->head.shard.v != 0 || req->large > SHARDS_MAX || req->not_large > SHARDS_MAX || (req->stop && req->resume)) {
        return ERR_INVAL;
    }
    TRY(dir_cluster_get(&ox->store, ox->arena, c));
    struct dir_split ended = {.first = 0};
    if (req->ended != NULL) {
        ended = dir_split_from(req->ended);
    }
    splits_keep(g, &ended, !req->stop);
    g->stopped = req->stop || (g->stopped && !req->resume);
    if (req->split_bytes != 0) {
        g->split_bytes = req->split_bytes;
    }
    if (req->large != 0) {
        dir_growth_set_large(g, (struct shard_id){req->large}, true);
    }
    if (req->not_large != 0) {
        dir_growth_set_large(g, (struct shard_id){req->not_large}, false);
    }
    return OK;
}

STORAGE_OP(split_set) = {
    .method = METHOD_SPLIT_SET,
    .level = LEVEL_GROWTH,
    .plan_bytes = sizeof(struct dir_cluster),
    .prepare = split_set_prepare,
    .commit = growth_op_commit,
};
