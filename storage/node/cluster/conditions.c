#include "storage/node/cluster/conditions.h"

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "storage/directory/nodes.h"
#include "storage/node/cluster/clock_watch.h"
#include "storage/node/cluster/maps.h"
#include "storage/node/cluster/peers.h"

METRIC_GAUGE(metric_clock, "pillarbox_clock_ahead_milliseconds",
             "How far this node's clock is ahead of the cluster's time. 0 if the offset is unknown.");
METRIC_GAUGE(
    metric_ailing, "pillarbox_node_ailing",
    "1 while this node hands leadership of its shards to other nodes, because its disk is full or its clock is wrong.");
METRIC_GAUGE(metric_down, "pillarbox_nodes_down", "Number of cluster members that do not respond to this node.");

struct conditions {
    const struct node_common *node;
    struct maps *maps;
    struct peers *peers;
    struct clock_watch clock;
    /* The cluster's thread: the members at this tick and at the last one, in two arrays that are swapped. */
    struct condition *now;
    struct condition *was;
    size_t n_was;
    struct condition room[2][DIR_NODES_LIVE_MAX];
};

enum err conditions_new(const struct node_common *n, struct maps *maps, struct peers *peers, struct conditions **out)
{
    struct conditions *c = mem_sparse(1, sizeof(*c));
    TRY_ALLOC(c);
    c->node = n;
    c->maps = maps;
    c->peers = peers;
    c->now = c->room[0];
    c->was = c->room[1];
    *out = c;
    return OK;
}

void conditions_free(struct conditions *c)
{
    mem_sparse_free(c);
}

/* --- telling --- */

static void log_clock(const struct condition *now)
{
    if (now->clock_off) {
        log_warn("node.clock_off",
                 "this node's clock differs from the cluster's time; other nodes take over leadership of its shards "
                 "where possible",
                 LOG_I64("ahead_ms", now->clock_ms));
    } else {
        log_warn("node.clock_right", "this node's clock agrees with the cluster's time again",
                 LOG_I64("ahead_ms", now->clock_ms));
    }
}

static void log_ailing(const struct condition *now)
{
    if (now->ailing) {
        log_warn("node.ailing", "this node is transferring leadership of its shards to healthier nodes",
                 LOG_U64("disk_full", now->full), LOG_U64("clock_off", now->clock_off));
    } else {
        log_warn("node.well", "this node leads its share of the shards again", LOG_U64("disk_full", now->full),
                 LOG_U64("clock_off", now->clock_off));
    }
}

static void log_self(const struct condition *was, const struct condition *now)
{
    metric_set(&metric_clock, now->clock_ms);
    metric_set(&metric_ailing, now->ailing);
    if (was->clock_off != now->clock_off) {
        log_clock(now);
    }
    if (was->ailing != now->ailing) {
        log_ailing(now);
    }
}

static void log_other(const struct condition *was, const struct condition *now)
{
    if (!was->down && now->down) {
        log_warn("node.down", "a node does not answer", LOG_U64("node", now->node.v));
    }
    if (was->down && !now->down) {
        log_warn("node.up", "a node answers again", LOG_U64("node", now->node.v));
    }
}

void conditions_tick(struct conditions *c)
{
    static const struct condition well;
    struct condition *const now = c->now;
    const size_t n = conditions_list(c, now, DIR_NODES_LIVE_MAX);
    int64_t down = 0;
    for (size_t i = 0, k = 0; i < n; i++) {
        while (k < c->n_was && c->was[k].node.v < now[i].node.v) {
            k++;
        }
        const struct condition *was = k < c->n_was && c->was[k].node.v == now[i].node.v ? &c->was[k] : &well;
        if (now[i].node.v == c->node->self.v) {
            clock_watch_tick(&c->clock, c->node->clock, &now[i], n);
            log_self(was, &now[i]);
        } else {
            log_other(was, &now[i]);
            peers_suggest_ip(c->peers, now[i].node, &now[i].ip); /* two that have both moved meet through a third */
        }
        down += now[i].down;
    }
    metric_set(&metric_down, down);
    c->now = c->was;
    c->was = now;
    c->n_was = n;
}

/* --- asking --- */

size_t conditions_list(struct conditions *c, struct condition *out, size_t max)
{
    const size_t n = gossip_conditions(maps_lock(c->maps), out, max);
    maps_unlock(c->maps);
    return n;
}

struct condition conditions_get(struct conditions *c, struct node_id node)
{
    const struct condition out = gossip_condition(maps_lock(c->maps), node);
    maps_unlock(c->maps);
    return out;
}

bool conditions_reaches(struct conditions *c, struct node_id node)
{
    const struct gossip *x = maps_lock(c->maps);
    const bool links_with_all = gossip_asks_all(x);
    const bool reached = gossip_condition(x, node).reached;
    maps_unlock(c->maps);
    if (links_with_all) {
        return peers_is_up(c->peers, node);
    }
    return reached && !peers_is_down(c->peers, node);
}

uint64_t conditions_wall_ms(struct conditions *c)
{
    const struct condition self = conditions_get(c, c->node->self);
    return clock_wall_ms(c->node->clock) - (self.clock_off ? (uint64_t)self.clock_ms : 0);
}

bool conditions_doubts_clock(const struct conditions *c)
{
    return clock_watch_is_doubted(&c->clock, c->node->clock);
}

static enum err note_condition(const struct condition *c, bool self, struct buf *out)
{
    const char *consequence = c->ailing ? ", and other nodes lead this node's shards" : "";
    if (c->down) {
        TRY(buf_printf(out, "node %llu is down\n", (unsigned long long)c->node.v));
    }
    if (self && c->full) {
        TRY(buf_printf(out, "the disk is full: only writes that free space are accepted%s\n", consequence));
    }
    if (self && c->clock_off) {
        TRY(buf_printf(out, "the clock is %+.1f s off%s\n", (double)c->clock_ms / 1000, consequence));
    }
    return OK;
}

void conditions_notes(struct conditions *c, struct buf *out)
{
    struct condition *all = mem_calloc(DIR_NODES_LIVE_MAX, sizeof(*all));
    if (all == NULL) {
        return;
    }
    const size_t n = conditions_list(c, all, DIR_NODES_LIVE_MAX);
    for (size_t i = 0; i < n; i++) {
        if (note_condition(&all[i], all[i].node.v == c->node->self.v, out) != OK) {
            break; /* as much as fits */
        }
    }
    mem_free(all);
}
