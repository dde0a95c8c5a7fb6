#include "storage/node/cluster/conditions.h"

#include <pthread.h>
#include <stdlib.h>

#include "proto/base/assert.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/cluster/peers.h"

#define ANSWER_MS 5000     /* without an answer for so long a node is down, */
#define CUT_MS 2000        /* and without a link for so long */
#define ANSWER_SLOW_MS 500 /* an answer that took longer says nothing exact about a clock */
#define CLOCK_BACK_MS (CONDITION_CLOCK_MS / 2)
#define WELL_MS 10000 /* so long a node must be well before it leads again */
/* A node waits before it hands over its own shards, so that the others have heard why and do not hand them back. */
#define TOLD_MS 2500

METRIC_GAUGE(metric_clock, "pillarbox_clock_ahead_milliseconds",
             "How far this node's clock is ahead of the cluster's time; 0 where that is not known");
METRIC_GAUGE(metric_ailing, "pillarbox_node_ailing",
             "1 while other nodes lead this one's shards, since its disk is full or its clock is off");
METRIC_GAUGE(metric_down, "pillarbox_nodes_down", "Members of the cluster that do not answer this node");

struct member {
    struct condition now;
    uint64_t heard_ms; /* the last answer; at first, when the member was first seen */
    bool has_clock;    /* ahead_ms is from an answer within ANSWER_MS */
    uint64_t clock_heard_ms;
    int64_t ahead_ms;     /* of this node's clock */
    uint64_t ill_ms;      /* since when it is full or off; 0: it is not */
    uint64_t ill_last_ms; /* when it last was; 0: never */
};

struct conditions {
    const struct node_common *node;
    struct node_table *table;
    struct peers *peers;
    pthread_mutex_t lock; /* what follows */
    size_t n;
    struct member members[DIR_NODES_LIVE_MAX];
};

enum err conditions_new(const struct node_common *n, struct node_table *table, struct peers *peers,
                        struct conditions **out)
{
    struct conditions *c = mem_zalloc(sizeof(*c));
    if (c == NULL) {
        return ERR_NOMEM;
    }
    c->node = n;
    c->table = table;
    c->peers = peers;
    ASSERT(pthread_mutex_init(&c->lock, NULL) == 0);
    *out = c;
    return OK;
}

void conditions_free(struct conditions *c)
{
    if (c == NULL) {
        return;
    }
    ASSERT(pthread_mutex_destroy(&c->lock) == 0);
    mem_free(c);
}

/* --- the cluster's time --- */

static int compare_times(const void *a, const void *b)
{
    const int64_t x = *(const int64_t *)a;
    const int64_t y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

static bool is_near(int64_t a, int64_t b, int64_t ms)
{
    return a > b ? a - b <= ms : b - a <= ms;
}

bool conditions_time(int64_t *ahead_ms, size_t n, int64_t *out_ms)
{
    size_t agree = 0;
    if (n < 2) {
        return false;
    }
    qsort(ahead_ms, n, sizeof(ahead_ms[0]), compare_times);
    const int64_t middle = ahead_ms[n / 2];
    for (size_t i = 0; i < n; i++) {
        agree += is_near(ahead_ms[i], middle, CONDITION_CLOCK_MS);
    }
    *out_ms = middle;
    return agree >= 2 && agree * 2 > n;
}

/* --- what is heard --- */

/* With the lock held. */
static struct member *member_find(struct conditions *c, struct node_id id)
{
    for (size_t i = 0; i < c->n; i++) {
        if (c->members[i].now.node.v == id.v) {
            return &c->members[i];
        }
    }
    return NULL;
}

/* Two nodes that have both moved find each other through a third. */
static void ips_suggest(const struct conditions *c, const Pb__ReadMapResult *map)
{
    for (size_t i = 0; i < map->n_states; i++) {
        const struct rpc_ip ip = rpc_ip_parse(map->states[i]->ip);
        peers_suggest_ip(c->peers, (struct node_id){map->states[i]->node}, &ip);
    }
}

void conditions_heard(struct conditions *c, const Pb__ReadMapResult *map, uint64_t took_ms)
{
    const uint64_t now_ms = clock_mono_ms(c->node->clock);
    const uint64_t wall_ms = clock_wall_ms(c->node->clock);
    ASSERT(pthread_mutex_lock(&c->lock) == 0);
    struct member *m = member_find(c, (struct node_id){map->node});
    if (m != NULL) {
        m->heard_ms = now_ms;
        for (size_t i = 0; i < map->n_states; i++) {
            if (map->states[i]->node == map->node) {
                m->now.full = map->states[i]->full;
            } else if (map->states[i]->node == c->node->self.v) {
                m->now.misses_us = map->states[i]->down;
            }
        }
    }
    /* An older program does not tell its time. */
    if (m != NULL && map->wall_ms != 0 && map->wall_ms <= INT64_MAX && took_ms <= ANSWER_SLOW_MS) {
        m->has_clock = true;
        m->clock_heard_ms = now_ms;
        m->ahead_ms = (int64_t)map->wall_ms - (int64_t)wall_ms;
    }
    ASSERT(pthread_mutex_unlock(&c->lock) == 0);
    ips_suggest(c, map);
}

/* --- judging; all with the lock held --- */

static void members_follow_table(struct conditions *c, uint64_t now_ms)
{
    struct node_table_row rows[DIR_NODES_ROWS_MAX];
    struct member members[DIR_NODES_LIVE_MAX];
    size_t n = 0;
    size_t n_rows = node_table_list(c->table, rows, DIR_NODES_ROWS_MAX);
    for (size_t i = 0; i < n_rows && n < DIR_NODES_LIVE_MAX; i++) {
        const struct member *known = member_find(c, rows[i].id);
        if (rows[i].removed || !rows[i].claimed) {
            continue;
        }
        members[n] = known != NULL ? *known : (struct member){.now = {.node = rows[i].id}, .heard_ms = now_ms};
        if (rows[i].rpc[0] == '\0' && peers_is_up(c->peers, rows[i].id)) {
            members[n].heard_ms = now_ms; /* it cannot be asked: the link has to do */
        }
        n++;
    }
    memcpy(c->members, members, n * sizeof(members[0]));
    c->n = n;
}

static bool is_self(const struct conditions *c, const struct member *m)
{
    return m->now.node.v == c->node->self.v;
}

static void member_look(struct conditions *c, struct member *m, uint64_t now_ms)
{
    if (is_self(c, m)) {
        struct volume_stats stats;
        volume_stats(c->node->volume, &stats);
        m->now.full = stats.above_watermark;
        m->has_clock = true;
        m->ahead_ms = 0;
        return;
    }
    m->now.down = now_ms - m->heard_ms > (peers_is_up(c->peers, m->now.node) ? ANSWER_MS : CUT_MS);
    m->has_clock = m->has_clock && now_ms - m->clock_heard_ms <= ANSWER_MS;
}

static bool time_find(const struct conditions *c, int64_t *out_ms)
{
    int64_t ahead[DIR_NODES_LIVE_MAX];
    size_t n = 0;
    for (size_t i = 0; i < c->n; i++) {
        if (c->members[i].has_clock) {
            ahead[n++] = c->members[i].ahead_ms;
        }
    }
    return conditions_time(ahead, n, out_ms);
}

static void member_judge(const struct conditions *c, struct member *m, bool has_time, int64_t time_ms, uint64_t now_ms)
{
    const bool known = has_time && m->has_clock;
    m->now.clock_ms = known ? m->ahead_ms - time_ms : 0;
    m->now.clock_off = known && !is_near(m->now.clock_ms, 0, m->now.clock_off ? CLOCK_BACK_MS : CONDITION_CLOCK_MS);
    if (m->now.full || m->now.clock_off) {
        if (m->ill_ms == 0) {
            m->ill_ms = now_ms;
        }
        m->ill_last_ms = now_ms;
    } else {
        m->ill_ms = 0;
    }
    const bool told = !is_self(c, m) || (m->ill_ms != 0 && now_ms - m->ill_ms >= TOLD_MS);
    const bool recovers = m->now.ailing && now_ms - m->ill_last_ms < WELL_MS;
    m->now.ailing = (m->ill_ms != 0 && told) || recovers;
}

/* --- telling --- */

static void tell_clock(const struct condition *now)
{
    if (now->clock_off) {
        log_warn("node.clock_off",
                 "this node's clock is off; other nodes lead its shards, where there are any that can",
                 LOG_I64("ahead_ms", now->clock_ms));
    } else {
        log_warn("node.clock_right", "this node's clock is right again", LOG_I64("ahead_ms", now->clock_ms));
    }
}

static void tell_ailing(const struct condition *now)
{
    if (now->ailing) {
        log_warn("node.ailing", "this node hands over what it leads to nodes that are better off",
                 LOG_U64("disk_full", now->full), LOG_U64("clock_off", now->clock_off));
    } else {
        log_warn("node.well", "this node leads its share again", LOG_U64("disk_full", now->full),
                 LOG_U64("clock_off", now->clock_off));
    }
}

static void tell_self(const struct condition *was, const struct condition *now)
{
    metric_set(&metric_clock, now->clock_ms);
    metric_set(&metric_ailing, now->ailing);
    if (was->clock_off != now->clock_off) {
        tell_clock(now);
    }
    if (was->ailing != now->ailing) {
        tell_ailing(now);
    }
}

static void tell_other(const struct condition *was, const struct condition *now)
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
    struct condition was[DIR_NODES_LIVE_MAX];
    struct condition now[DIR_NODES_LIVE_MAX];
    const uint64_t now_ms = clock_mono_ms(c->node->clock);
    int64_t time_ms = 0;
    int64_t down = 0;
    ASSERT(pthread_mutex_lock(&c->lock) == 0);
    members_follow_table(c, now_ms);
    const size_t n = c->n;
    for (size_t i = 0; i < n; i++) {
        was[i] = c->members[i].now;
        member_look(c, &c->members[i], now_ms);
    }
    const bool has_time = time_find(c, &time_ms);
    for (size_t i = 0; i < n; i++) {
        member_judge(c, &c->members[i], has_time, time_ms, now_ms);
        now[i] = c->members[i].now;
    }
    ASSERT(pthread_mutex_unlock(&c->lock) == 0);
    for (size_t i = 0; i < n; i++) {
        if (now[i].node.v == c->node->self.v) {
            tell_self(&was[i], &now[i]);
        } else {
            tell_other(&was[i], &now[i]);
        }
        down += now[i].down;
    }
    metric_set(&metric_down, down);
}

/* --- asking --- */

size_t conditions_list(struct conditions *c, struct condition *out, size_t max)
{
    ASSERT(pthread_mutex_lock(&c->lock) == 0);
    const size_t n = u64_min(c->n, max);
    for (size_t i = 0; i < n; i++) {
        out[i] = c->members[i].now;
    }
    ASSERT(pthread_mutex_unlock(&c->lock) == 0);
    return n;
}

struct condition conditions_get(struct conditions *c, struct node_id node)
{
    struct condition out = {.node = node};
    ASSERT(pthread_mutex_lock(&c->lock) == 0);
    const struct member *m = member_find(c, node);
    if (m != NULL) {
        out = m->now;
    }
    ASSERT(pthread_mutex_unlock(&c->lock) == 0);
    return out;
}

bool conditions_reaches(struct conditions *c, struct node_id node)
{
    return peers_is_up(c->peers, node);
}

uint64_t conditions_wall_ms(struct conditions *c)
{
    const struct condition self = conditions_get(c, c->node->self);
    return clock_wall_ms(c->node->clock) - (self.clock_off ? (uint64_t)self.clock_ms : 0);
}

static enum err note_condition(const struct condition *c, bool self, struct buf *out)
{
    const char *consequence = c->ailing ? ", and other nodes lead" : "";
    if (c->down) {
        TRY(buf_printf(out, "node %llu is down\n", (unsigned long long)c->node.v));
    }
    if (self && c->full) {
        TRY(buf_printf(out, "the disk is full: only what frees space is taken%s\n", consequence));
    }
    if (self && c->clock_off) {
        TRY(buf_printf(out, "the clock is %+.1f s off%s\n", (double)c->clock_ms / 1000, consequence));
    }
    return OK;
}

void conditions_notes(struct conditions *c, struct buf *out)
{
    struct condition all[DIR_NODES_LIVE_MAX];
    size_t n = conditions_list(c, all, DIR_NODES_LIVE_MAX);
    for (size_t i = 0; i < n; i++) {
        if (note_condition(&all[i], all[i].node.v == c->node->self.v, out) != OK) {
            return; /* as much as fits */
        }
    }
}
