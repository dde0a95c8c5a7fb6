#include "storage/node/jobs/maintenance/dead_nodes.h"

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/schema/op.pb-c.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define BACK_MS 10000 /* a node that is reached for less than this is still away */

static const struct shard_id directory = {0};

struct seen {
    struct node_id id;
    bool up;
    uint64_t since_ms;
};

struct dead_nodes {
    uint64_t after_ms;
    size_t n;
    struct seen seen[DIR_NODES_LIVE_MAX]; /* the members at the last tick, ascending by id */
    struct seen next[DIR_NODES_LIVE_MAX];
};

enum err dead_nodes_new(uint64_t replace_after_ms, struct dead_nodes **out)
{
    *out = mem_sparse(1, sizeof(**out));
    TRY_ALLOC(*out);
    (*out)->after_ms = replace_after_ms;
    return OK;
}

void dead_nodes_free(struct dead_nodes *d)
{
    mem_sparse_free(d);
}

/* Since when the node has been as it is. *io_at walks through the last tick's members. */
static uint64_t since_find(const struct dead_nodes *d, size_t *io_at, struct node_id id, bool up, uint64_t now_ms)
{
    while (*io_at < d->n && d->seen[*io_at].id.v < id.v) {
        ++*io_at;
    }
    if (*io_at < d->n && d->seen[*io_at].id.v == id.v && d->seen[*io_at].up == up) {
        return d->seen[*io_at].since_ms;
    }
    return now_ms;
}

static void mark_node(const struct worker *by, struct node_id id, bool away)
{
    Pb__OpNodeSet set = PB__OP_NODE_SET__INIT;
    set.node = id.v;
    set.away = away ? PB__NODE_MARK__MARK_ON : PB__NODE_MARK__MARK_OFF;
    struct proposal_spec spec = {.shard = directory, .method = METHOD_NODE_SET};
    if (propose_op_and_wait(by, &spec, &set.base) != OK) {
        return; /* the next second tries again */
    }
    if (away) {
        log_warn("node.away",
                 "a node has been down for longer than cluster.replace_after; other nodes take over its replicas if "
                 "they have space",
                 LOG_U64("node", id.v));
    } else {
        log_warn("node.back", "a node that had been down for longer than cluster.replace_after has returned",
                 LOG_U64("node", id.v));
    }
}

void dead_nodes_tick(struct dead_nodes *d, const struct worker *by)
{
    const struct node_common *n = by->node;
    uint64_t now = clock_mono_ms(n->clock);
    uint64_t term;
    if (d->after_ms == 0 || !volume_leads(n->volume, directory, &term)) {
        d->n = 0;
        return;
    }
    size_t count = 0;
    size_t at = 0;
    for (struct node_table_row r = {.id = {0}};
         count < DIR_NODES_LIVE_MAX && node_table_next(by->cluster->table, &r);) {
        if (r.removed || !r.claimed) {
            continue;
        }
        const bool up = r.id.v == n->self.v || conditions_reaches(by->cluster->conditions, r.id);
        const uint64_t since_ms = since_find(d, &at, r.id, up, now);
        d->next[count++] = (struct seen){r.id, up, since_ms};
        if (up == r.away && now - since_ms >= (up ? BACK_MS : d->after_ms)) {
            mark_node(by, r.id, !up);
        }
    }
    memcpy(d->seen, d->next, count * sizeof(d->seen[0]));
    d->n = count;
}
