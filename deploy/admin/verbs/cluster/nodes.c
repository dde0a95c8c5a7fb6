#include "deploy/admin/verbs/cluster/nodes.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/cluster/shards.h"

enum err verb_node_list(struct verb *v, struct verb_node_list *out)
{
    const Pb__ReadMapResult *map;
    TRY(verb_map(v, &map));
    out->n = 0;
    for (size_t i = 0; i < map->n_nodes && out->n < DIR_NODES_LIVE_MAX; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        if (verb_node_is_member(row)) {
            out->at[out->n++] = (struct verb_node){.id = row->node, .down = row->away || verb_node_is_down(map, row)};
        }
    }
    if (out->n == 0) { /* the first node has not entered itself into the table */
        out->at[out->n++] = (struct verb_node){.id = 1};
    }
    return OK;
}

enum err verb_node_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_node)
{
    if (slice_u64(slice_str(text), out_node) != OK || *out_node == 0) {
        return verb_fail_plain(v, ERR_INVAL, p->name,
                               CODED("node.bad_id value", "%s is not a valid node id (see `pillarbox ctl node list`)"),
                               text);
    }
    return OK;
}

/* The row that a change is about: by its id or, for a node that is replaced, by its address. NULL: there is none. */
static const Pb__NodeRow *row_find(const Pb__ReadMapResult *map, const Pb__OpNodeSet *op)
{
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        if (!row->removed && (row->node == op->node || (op->replace && strcmp(row->peer, op->peer) == 0))) {
            return row;
        }
    }
    return NULL;
}

static enum err row_describe(const void *of, struct buf *out)
{
    const Pb__NodeRow *row = of;
    if (row == NULL || row->removed) {
        return OK;
    }
    return buf_printf(out, "peer=%s rpc=%s events=%s zone=%s draining=%s", row->peer, row->rpc, row->events, row->zone,
                      row->draining ? "yes" : "no");
}

static Pb__NodeRow row_after(const Pb__NodeRow *before, const Pb__OpNodeSet *op)
{
    Pb__NodeRow row = {.peer = op->peer, .rpc = op->rpc, .events = op->events, .zone = op->zone};
    if (before != NULL && !op->replace) {
        row = *before;
    }
    if (op->zone[0] != '\0' || op->zone_unset) {
        row.zone = op->zone;
    }
    if (op->drain != PB__NODE_MARK__MARK_KEEP) {
        row.draining = op->drain == PB__NODE_MARK__MARK_ON;
    }
    row.removed = op->remove;
    return row;
}

enum err verb_node_write(struct verb *v, const Pb__OpNodeSet *op, const Pb__OpNodeSetResult **out_reply)
{
    const Pb__ReadMapResult *map;
    const char *subject = op->peer;
    TRY(verb_map(v, &map));
    const Pb__NodeRow *before = row_find(map, op);
    Pb__NodeRow after = row_after(before, op);
    if (op->node != 0) {
        subject = arena_printf(&v->arena, "node %" PRIu64, op->node);
    }
    verb_audit(v, subject, verb_text_of(&v->arena, row_describe, before),
               verb_text_of(&v->arena, row_describe, &after));
    return verb_directory_call(v, rpc_node_set(op, out_reply));
}

enum err verb_node_set(struct verb *v, Pb__OpNodeSet *op)
{
    op->node = verb_number(v, "node");
    enum err e = verb_node_write(v, op, NULL);
    if (e == ERR_PERM) {
        return verb_fail(
            v, e, "node",
            CODED("node.no_successor node", "no other node could take over the replicas that node %" PRIu64 " holds"),
            op->node);
    }
    if (e == ERR_INVAL && op->zone[0] == '\0') {
        return verb_fail(v, e, "node",
                         CODED("node.alone node",
                               "node %" PRIu64 " is not part of a cluster, because cluster.peer_listen is not set"),
                         op->node);
    }
    if (e == ERR_NOTFOUND) {
        return verb_fail(v, e, "node",
                         CODED("no_node node", "there is no node %" PRIu64 " (see `pillarbox ctl node list`)"),
                         op->node);
    }
    return e;
}

enum err verb_node_holds(struct verb *v, uint64_t node, uint32_t *out_shards)
{
    uint32_t last;
    uint32_t holds = 0;
    TRY(verb_shards(v, &last));
    for (uint32_t i = 0; i <= last; i++) {
        const Pb__ReadShardResult *s;
        TRY(verb_shard(v, i, &s));
        for (size_t j = 0; j < s->n_servers; j++) {
            holds += s->servers[j]->node == node && (i != 0 || s->servers[j]->voter);
        }
    }
    *out_shards = holds;
    return OK;
}
