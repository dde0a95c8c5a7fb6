/* OpShardSet: pins a shard to nodes, and says which of them leads, instead of placing it automatically. ERR_INVAL (no
 * such shard, an even number of nodes, too many, one twice), ERR_NOTFOUND (no live and claimed node of that id). */
#include "storage/apply/context/op.h"
#include "storage/directory/cluster.h"
#include "storage/directory/nodes.h"

struct shard_set_plan {
    Pb__ShardRow *row; /* as it will be; NULL: the pin is removed */
};

static enum err check_node(const struct dir_nodes *t, uint64_t id)
{
    const Pb__NodeRow *row = dir_nodes_find(t, (struct node_id){id});
    if (row == NULL || row->removed || row->claim.len == 0) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err check_nodes(const struct dir_nodes *t, const Pb__OpShardSet *req)
{
    if (req->n_nodes != 0 && !dir_replicas_valid(req->n_nodes)) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < req->n_nodes; i++) {
        TRY(check_node(t, req->nodes[i]));
        for (size_t j = 0; j < i; j++) {
            if (req->nodes[j] == req->nodes[i]) {
                return ERR_INVAL;
            }
        }
    }
    if (req->leader == 0) {
        return OK;
    }
    return check_node(t, req->leader);
}

static enum err row_before(struct op_context *ox, const Pb__OpShardSet *req, Pb__ShardRow **out)
{
    if (!req->unpin) {
        enum err e = dir_pin_get(&ox->store, ox->arena, (struct shard_id){req->shard}, out);
        if (e != ERR_NOTFOUND) {
            return e;
        }
    }
    *out = arena_zalloc(ox->arena, sizeof(**out));
    TRY_ALLOC(*out);
    pb__shard_row__init(*out);
    (*out)->shard = req->shard;
    return OK;
}

static enum err shard_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpShardSet *req = request;
    struct dir_nodes table;
    struct shard_set_plan *p = plan;
    if (req->shard > op_shards_max(ox)) {
        return ERR_INVAL;
    }
    TRY(dir_nodes_get(&ox->store, ox->arena, &table));
    TRY(check_nodes(&table, req));
    TRY(row_before(ox, req, &p->row));
    if (req->n_nodes > 0) {
        p->row->n_nodes = req->n_nodes;
        p->row->nodes = req->nodes;
    }
    p->row->leader = req->leader != 0 ? req->leader : p->row->leader;
    if (p->row->n_nodes == 0 && p->row->leader == 0) {
        p->row = NULL;
    }
    return OK;
}

static enum err shard_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpShardSet *req = request;
    const struct shard_set_plan *p = plan;
    (void)result;
    ox->changed = true;
    if (p->row != NULL) {
        return dir_pin_put(&ox->store, p->row);
    }
    return dir_pin_del(&ox->store, (struct shard_id){req->shard});
}

STORAGE_OP(shard_set) = {
    .method = METHOD_SHARD_SET,
    .level = LEVEL_CLUSTER,
    .plan_bytes = sizeof(struct shard_set_plan),
    .prepare = shard_set_prepare,
    .commit = shard_set_commit,
};
