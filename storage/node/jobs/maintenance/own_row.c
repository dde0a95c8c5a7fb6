#include "storage/node/jobs/maintenance/own_row.h"

#include <string.h>

#include "proto/base/log.h"
#include "proto/schema/op.pb-c.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

static const struct shard_id own_row_directory = {0};

static bool differs(const char *configured, const char *row)
{
    return configured[0] != '\0' && strcmp(configured, row) != 0;
}

static bool row_is_due(const struct own_row *r, const struct worker *by)
{
    struct node_table_row row;
    uint64_t term;
    if (r->peer[0] == '\0' || !volume_leads(by->node->volume, own_row_directory, &term)) {
        return false;
    }
    if (node_table_get(by->cluster->table, by->node->self, &row) != OK) {
        return by->node->self.v == 1;
    }
    return !row.removed && row.claimed &&
           (differs(r->peer, row.peer) || differs(r->rpc, row.rpc) || differs(r->events, row.events));
}

static enum err row_propose(const struct own_row *r, const struct worker *by)
{
    Pb__OpNodeSet set = PB__OP_NODE_SET__INIT;
    set.node = by->node->self.v;
    set.peer = r->peer;
    set.rpc = r->rpc;
    set.events = r->events;
    struct proposal_spec spec = {.shard = own_row_directory, .method = METHOD_NODE_SET};
    return propose_op_and_wait(by, &spec, &set.base);
}

static bool temporary(enum err e)
{
    return e == ERR_NOT_LEADER || e == ERR_UNAVAILABLE || e == ERR_TIMEOUT || e == ERR_OVERLOAD;
}

void own_row_tick(struct own_row *r, const struct worker *by)
{
    if (!row_is_due(r, by)) {
        return;
    }
    enum err e = row_propose(r, by);
    if (e != OK && !temporary(e) && !r->refused) {
        r->refused = true;
        log_warn("node.row", "this node's network addresses could not be recorded in the cluster's table of nodes",
                 LOG_STR("peer", r->peer), LOG_ERR(e));
    }
}
