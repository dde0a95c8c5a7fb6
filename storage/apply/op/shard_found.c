/* OpShardFound: names the first voters of added shards, or says that their groups have leaders. The shards that are led
 * then serve, in the order of their numbers. ERR_INVAL.
 *
 * Voters that are named once are only replaced when all of them have been removed from the cluster. Any one that is
 * left may have founded the group. */
#include "proto/base/plant.h"
#include "storage/apply/directory/growth_op.h"
#include "storage/directory/nodes.h"

static uint32_t members_among(const struct dir_nodes *nodes, const struct dir_founding *f)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < f->n_voters; i++) {
        const Pb__NodeRow *row = dir_nodes_find(nodes, (struct node_id){f->voters[i]});
        /* A sole node without a peer address has no row. */
        n += (row != NULL && !row->removed) || (row == NULL && f->voters[i] == 1);
    }
    return n;
}

static void group_take(struct dir_cluster *c, const struct dir_nodes *nodes, uint32_t shard,
                       const struct dir_founding *f)
{
    struct dir_growth *g = &c->growth;
    const uint32_t i = shard - c->shards - 1;
    if (shard <= c->shards || shard > g->wanted || i > g->n_founding || i >= DIR_FOUNDING_MAX) {
        return;
    }
    struct dir_founding *row = &g->founding[i];
    if (f->led) {
        row->led = row->led || memcmp(row->voters, f->voters, sizeof(f->voters)) == 0;
    } else if ((members_among(nodes, row) == 0 || planted(PLANT_SECOND_FOUNDER)) &&
               members_among(nodes, f) == f->n_voters) {
        *row = *f;
        g->n_founding += i == g->n_founding;
    }
}

/* A group whose voters were all removed since it was led is founded anew. */
static void led_ones_serve(struct dir_cluster *c, const struct dir_nodes *nodes)
{
    struct dir_growth *g = &c->growth;
    while (g->n_founding > 0 && g->founding[0].led && members_among(nodes, &g->founding[0]) > 0) {
        c->shards++;
        g->n_founding--;
        memmove(g->founding, g->founding + 1, g->n_founding * sizeof(g->founding[0]));
        memset(&g->founding[g->n_founding], 0, sizeof(g->founding[0]));
    }
}

static enum err shard_found_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpShardFound *req = request;
    struct dir_cluster *c = plan;
    struct dir_nodes nodes;
    if (ox->head.shard.v != 0 || req->n_groups > DIR_FOUNDING_MAX) {
        return ERR_INVAL;
    }
    TRY(dir_cluster_get(&ox->store, ox->arena, c));
    TRY(dir_nodes_get(&ox->store, ox->arena, &nodes));
    for (size_t i = 0; i < req->n_groups; i++) {
        struct dir_founding f;
        if (!dir_founding_from(req->groups[i], &f)) {
            return ERR_INVAL;
        }
        group_take(c, &nodes, req->groups[i]->shard, &f);
    }
    led_ones_serve(c, &nodes);
    return OK;
}

STORAGE_OP(shard_found) = {
    .method = METHOD_SHARD_FOUND,
    .level = LEVEL_GROWTH,
    .plan_bytes = sizeof(struct dir_cluster),
    .prepare = shard_found_prepare,
    .commit = growth_op_commit,
};
