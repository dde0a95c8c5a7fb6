#include "storage/node/cluster/table_content.h"

#include <stdio.h>

#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "storage/directory/plans.h"
#include "storage/directory/tables.h"
#include "storage/mailbox/pb.h"

#define ARENA_BYTES ((size_t)32 << 20)

uint64_t node_table_name_hash(const char *name)
{
    return name[0] == '\0' ? 0 : hash_stable(name, strlen(name));
}

static bool address_copy(char out[DIR_NODE_ADDRESS_BYTES_MAX + 1], const char *from)
{
    int n = snprintf(out, DIR_NODE_ADDRESS_BYTES_MAX + 1, "%s", from);
    return n >= 0 && n <= DIR_NODE_ADDRESS_BYTES_MAX;
}

static enum err node_take(const struct tables_row *from, struct arena *arena, struct table_content *c)
{
    ProtobufCMessage *m;
    TRY(pb_unpack_stored(&pb__node_row__descriptor, from->value, arena, &m));
    const Pb__NodeRow *r = (const Pb__NodeRow *)(const void *)m;
    if (r->node == 0 || r->node != from->id || c->n_rows == DIR_NODES_ROWS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct node_table_row *to = &c->rows[c->n_rows++];
    to->id.v = r->node;
    to->removed = r->removed;
    to->claimed = r->claim.len > 0;
    to->draining = r->draining;
    to->away = r->away;
    to->zone = node_table_name_hash(dir_node_zone(r));
    to->reported_zone = r->location == NULL ? 0 : node_table_name_hash(r->location->zone);
    to->host = node_table_name_hash(dir_node_host(r));
    if (!address_copy(to->peer, r->peer) || !address_copy(to->rpc, r->rpc) || !address_copy(to->events, r->events)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static enum err pin_take(const struct tables_row *from, struct arena *arena, struct table_content *c)
{
    Pb__ShardRow *r;
    TRY(dir_pin_unpack((struct shard_id){(uint32_t)from->id}, from->value, arena, &r));
    struct node_table_pin *to = &c->pins[from->id];
    to->n = r->n_nodes;
    if (r->n_nodes > 0) { /* a pin may name only a leader */
        memcpy(to->nodes, r->nodes, r->n_nodes * sizeof(to->nodes[0]));
    }
    to->leader = r->leader;
    return OK;
}

static enum err plan_take(const struct tables_row *from, struct arena *arena, struct table_content *c)
{
    Pb__ShardPlan *r;
    TRY(dir_plan_unpack((struct shard_id){(uint32_t)from->id}, from->value, arena, &r));
    struct node_table_plan *to = &c->plans[from->id];
    *to = (struct node_table_plan){
        .n = (uint32_t)r->n_nodes, .reason = r->reason, .leader = r->leader, .load_moved_ms = r->load_moved_ms};
    memcpy(to->nodes, r->nodes, r->n_nodes * sizeof(to->nodes[0]));
    if (r->n_standbys > 0) {
        c->standbys.n = r->n_standbys;
        memcpy(c->standbys.nodes, r->standbys, r->n_standbys * sizeof(r->standbys[0]));
    }
    return OK;
}

/* Kinds of a later program are left out. */
static enum err row_take(const struct tables_row *from, struct arena *arena, struct table_content *c)
{
    if (from->kind == PB__TABLE_KIND__TABLE_NODE) {
        return node_take(from, arena, c);
    }
    if (from->kind == PB__TABLE_KIND__TABLE_PIN && from->id <= SHARDS_MAX) {
        return pin_take(from, arena, c);
    }
    if (from->kind == PB__TABLE_KIND__TABLE_PLAN && from->id <= SHARDS_MAX) {
        return plan_take(from, arena, c);
    }
    return OK;
}

static enum err content_fill(const struct tables *from, struct table_content *c)
{
    const struct tables_row *cluster = tables_find(from, PB__TABLE_KIND__TABLE_CLUSTER, 0);
    Pb__DirectoryFacts *facts;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(dir_cluster_unpack(cluster != NULL ? cluster->value : slice_str(""), &arena, &c->cluster));
    TRY(dir_tables_facts(from, &arena, &facts));
    c->backup_s = facts->backup_s;
    for (size_t i = 0; i < from->n; i++) {
        if (!from->rows[i].gone) {
            TRY(row_take(&from->rows[i], &arena, c));
        }
    }
    return OK;
}

enum err table_content_new(const struct tables *from, struct table_content **out)
{
    struct table_content *c = mem_sparse(1, sizeof(*c));
    TRY_ALLOC(c);
    enum err e = content_fill(from, c);
    if (e != OK) {
        table_content_free(c);
        return e;
    }
    *out = c;
    return OK;
}

void table_content_free(struct table_content *c)
{
    mem_sparse_free(c);
}
