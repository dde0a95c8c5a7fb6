#include "storage/node/balance/loads.h"

#include "proto/base/minmax.h"

#define AVERAGE_MS 300000.0
#define BYTES_MAX (UINT64_C(1) << 56) /* so that sums do not overflow */

/* Where the node is, or would be. */
static size_t node_position(const struct loads *l, struct node_id id)
{
    size_t low = 0;
    size_t high = l->n_nodes;
    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (l->nodes[middle].id.v < id.v) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct node_load *loads_node(struct loads *l, struct node_id id)
{
    const size_t at = node_position(l, id);
    if (at == l->n_nodes || l->nodes[at].id.v != id.v) {
        return NULL;
    }
    return &l->nodes[at];
}

static bool shard_is_valid(const Pb__ShardLoad *s)
{
    if (s->shard > SHARDS_MAX || s->bytes > BYTES_MAX || s->n_members > RAFT_SERVERS_MAX || s->voters == 0 ||
        (uint64_t)s->voters + s->copying > s->n_members) {
        return false;
    }
    bool valid = true;
    for (size_t i = 0; i < s->n_members; i++) {
        valid = valid && s->members[i] != 0;
        for (size_t k = 0; k < i; k++) {
            valid = valid && s->members[i] != s->members[k];
        }
    }
    return valid;
}

static bool load_stats_is_valid(const Pb__ReadLoadReport *r)
{
    bool valid =
        r->node != 0 && r->used_bytes <= BYTES_MAX && r->free_bytes <= BYTES_MAX && r->reserve_bytes <= BYTES_MAX;
    for (size_t i = 0; i < r->n_shards && valid; i++) {
        valid = shard_is_valid(r->shards[i]);
    }
    return valid;
}

/* A new leader may not know requests and size at first. Its predecessor's numbers stand until it does. */
static void shard_take(struct shard_load *to, struct node_id leader, const Pb__ShardLoad *from)
{
    if (from->term < to->term) {
        return;
    }
    to->leader = leader;
    to->term = from->term;
    if (!from->counting || from->bytes > to->bytes) {
        to->bytes = from->bytes;
    }
    to->sized = to->sized || !from->counting;
    to->n_members = (uint32_t)from->n_members;
    to->voters = from->voters;
    to->holders = to->n_members - from->copying;
    memcpy(to->members, from->members, from->n_members * sizeof(to->members[0]));
    if (from->requests != 0) {
        to->recent = (from->requests - 1) / 60.0;
    }
}

enum err loads_take(struct loads *l, const Pb__ReadLoadReport *load_stats)
{
    const struct node_id id = {load_stats->node};
    if (!load_stats_is_valid(load_stats)) {
        return ERR_INVAL;
    }
    const size_t at = node_position(l, id);
    if (loads_node(l, id) == NULL) {
        if (l->n_nodes == DIR_NODES_ROWS_MAX) {
            return ERR_LIMIT;
        }
        memmove(&l->nodes[at + 1], &l->nodes[at], (l->n_nodes++ - at) * sizeof(l->nodes[0]));
        l->nodes[at] = (struct node_load){.id = id};
    }
    l->nodes[at].used_bytes = load_stats->used_bytes;
    l->nodes[at].free_bytes = load_stats->free_bytes;
    l->nodes[at].log_bytes = u64_min(load_stats->log_bytes, load_stats->used_bytes);
    l->nodes[at].reserve_bytes = load_stats->reserve_bytes;
    for (size_t i = 0; i < load_stats->n_shards; i++) {
        shard_take(&l->shards[load_stats->shards[i]->shard], id, load_stats->shards[i]);
    }
    return OK;
}

void loads_age(struct loads *l, const struct placement_table *t, uint32_t n_shards, uint64_t now_ms)
{
    const double elapsed_ms = l->averaged_ms == 0 ? 0 : (double)(now_ms - l->averaged_ms);
    const double weight = elapsed_ms / (elapsed_ms + AVERAGE_MS);
    size_t kept = 0;
    for (size_t i = 0; i < l->n_nodes; i++) {
        if (l->nodes[i].id.v > t->highest.v || placement_node_find(t, l->nodes[i].id) != NULL) {
            l->nodes[kept++] = l->nodes[i];
        }
    }
    l->n_nodes = kept;
    for (uint32_t i = 0; i < n_shards; i++) {
        l->shards[i].average += weight * (l->shards[i].recent - l->shards[i].average);
    }
    l->averaged_ms = now_ms;
}
