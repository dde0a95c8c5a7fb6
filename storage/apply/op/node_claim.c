/* OpNodeClaim: a data directory claims the row of its peer address with its token. Claiming it again with the same
 * token updates the addresses. ERR_INVAL, ERR_LIMIT, ERR_NOTFOUND (no such row), ERR_EXISTS (another directory has
 * claimed it), ERR_UNSUPPORTED (the node's program does not know the cluster's level). */
#include "storage/apply/context/op.h"
#include "storage/directory/cluster.h"
#include "storage/directory/nodes.h"

struct node_claim_plan {
    Pb__NodeRow *row; /* as it will be */
    bool changed;
};

static enum err node_claim_check(const Pb__OpNodeClaim *req)
{
    if (req->token.len != DIR_NODE_TOKEN_BYTES || req->peer[0] == '\0') {
        return ERR_INVAL;
    }
    TRY(dir_node_address_check(req->rpc));
    return dir_node_address_check(req->events);
}

static enum err check_level(struct op_context *ox, const Pb__OpNodeClaim *req)
{
    struct dir_cluster cluster;
    uint32_t knows = req->level != 0 ? req->level : LEVEL_FIRST;
    TRY(dir_cluster_get(&ox->store, ox->arena, &cluster));
    if (knows < cluster.level) {
        return ERR_UNSUPPORTED;
    }
    return OK;
}

static enum err node_claim_take(const Pb__OpNodeClaim *req, struct node_claim_plan *p)
{
    Pb__NodeRow *row = p->row;
    if (row->claim.len == 0) {
        row->claim = req->token;
        p->changed = true;
    } else if (!slice_eq(pb_slice(row->claim), pb_slice(req->token))) {
        return ERR_EXISTS;
    }
    p->changed |= dir_node_address_set(&row->rpc, req->rpc);
    p->changed |= dir_node_address_set(&row->events, req->events);
    return OK;
}

static enum err node_claim_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpNodeClaim *req = request;
    struct dir_nodes table;
    struct node_claim_plan *p = plan;
    TRY(node_claim_check(req));
    TRY(check_level(ox, req));
    TRY(dir_nodes_get(&ox->store, ox->arena, &table));
    p->row = dir_nodes_find_peer(&table, req->peer);
    if (p->row == NULL) {
        return ERR_NOTFOUND;
    }
    return node_claim_take(req, p);
}

static enum err node_claim_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct node_claim_plan *p = plan;
    Pb__OpNodeClaimResult answer = PB__OP_NODE_CLAIM_RESULT__INIT;
    (void)request;
    ox->changed = p->changed;
    if (p->changed) {
        TRY(dir_node_put(&ox->store, p->row));
    }
    answer.node = p->row->node;
    return pb_pack(&answer.base, result);
}

STORAGE_OP(node_claim) = {
    .method = METHOD_NODE_CLAIM,
    .plan_bytes = sizeof(struct node_claim_plan),
    .prepare = node_claim_prepare,
    .commit = node_claim_commit,
};
