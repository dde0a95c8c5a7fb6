#include "storage/node/chores/chores.h"

#include "proto/base/cond.h"
#include "proto/base/list.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/node/chores/dead_nodes.h"
#include "storage/node/chores/handoffs.h"
#include "storage/node/chores/identity.h"
#include "storage/node/chores/level.h"
#include "storage/node/chores/own_row.h"
#include "storage/node/chores/purge_due.h"
#include "storage/node/chores/retention.h"
#include "storage/node/chores/summaries.h"
#include "storage/node/chores/trace_prune.h"
#include "storage/node/cluster/node_table.h"

#define TICK_MS 1000 /* housekeeping, and retries of what could not be delivered */

struct waiting {
    struct list node;
    struct rpc_request *request;
    uint64_t until_ms;
    size_t result_bytes;
    uint8_t result[];
};

struct chores {
    struct worker worker;
    const struct node_common *node;
    pthread_t thread;
    bool started;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct list arrived; /* struct waiting: since the last pass */
    bool *dirty;         /* by shard: handoffs may be there */
    bool any_dirty;
    bool stop;
    /* The chores thread only: */
    struct housekeeping *purge;       /* by shard */
    struct handoffs_walk *walks;      /* by shard */
    struct summaries_pass *summaries; /* by shard */
    struct node_identity identity;
    struct own_row row;
    struct dead_nodes *dead_nodes;
};

/* --- replies that wait --- */

static void answer_waiting(struct waiting *w)
{
    rpc_request_reply(w->request, OK, 0, slice_make(w->result, w->result_bytes), slice_str(""));
    mem_free(w);
}

static void answer_all(struct list *l)
{
    for (struct list *it = list_pop_front(l); it != NULL; it = list_pop_front(l)) {
        answer_waiting(LIST_ENTRY(it, struct waiting, node));
    }
}

/* Puts a delivery in line. False: the thread has been stopped. */
static bool enqueue_waiting(struct chores *c, struct waiting *w)
{
    pthread_mutex_lock(&c->lock);
    bool stopped = c->stop;
    if (!stopped) {
        list_push_back(&c->arrived, &w->node);
        c->dirty[w->request->head.shard.v] = true;
        c->any_dirty = true;
        pthread_cond_signal(&c->wake);
    }
    pthread_mutex_unlock(&c->lock);
    return !stopped;
}

void chores_reply_after_handoffs(struct chores *c, struct rpc_request *r, struct slice result)
{
    struct waiting *w = mem_alloc(sizeof(*w) + result.n);
    if (w == NULL) { /* it is committed: only the courtesy of waiting is lost; the next tick finds the rows */
        rpc_request_reply(r, OK, 0, result, slice_str(""));
        return;
    }
    w->request = r;
    w->until_ms = clock_mono_ms(c->node->clock) + CHORES_REPLY_MS;
    w->result_bytes = result.n;
    if (result.n > 0) {
        memcpy(w->result, result.p, result.n);
    }
    if (!enqueue_waiting(c, w)) {
        answer_waiting(w); /* the next start carries it */
    }
}

void chores_look_for_handoffs(struct chores *c, struct shard_id shard)
{
    pthread_mutex_lock(&c->lock);
    c->dirty[shard.v] = true;
    c->any_dirty = true;
    pthread_cond_signal(&c->wake);
    pthread_mutex_unlock(&c->lock);
}

/* --- one pass --- */

/* A tick looks at all handoffs if some are left from before, or a release has come. Otherwise only new ones are looked
 * at. */
static void shard_pass(struct chores *c, uint32_t number, bool tick)
{
    struct handoffs_walk *p = &c->walks[number];
    uint64_t now_ms = clock_wall_ms(c->node->clock);
    p->from.v = number;
    if (tick && (p->left || p->release_ms <= now_ms)) {
        p->after = 0;
    }
    enum err e = handoffs_deliver(&c->worker, p, &c->stop);
    if (tick) {
        p->last_ms = now_ms;
    }
    p->left = p->left || e != OK;
    if (!p->left) {
        return;
    }
    if (e != OK && e != ERR_UNAVAILABLE && e != ERR_QUOTA) {
        log_warn("courier.retry", "handoffs wait for the next try", LOG_U64("shard", number), LOG_ERR(e));
    }
    pthread_mutex_lock(&c->lock);
    c->dirty[number] = true; /* looked at again with the next tick */
    pthread_mutex_unlock(&c->lock);
}

static bool take_dirty(struct chores *c, uint32_t number)
{
    pthread_mutex_lock(&c->lock);
    bool dirty = c->dirty[number];
    c->dirty[number] = false;
    pthread_mutex_unlock(&c->lock);
    return dirty;
}

static void move_list(struct list *from, struct list *to)
{
    for (struct list *it = list_pop_front(from); it != NULL; it = list_pop_front(from)) {
        list_push_back(to, it);
    }
}

/* Answers those whose time is over. */
static void answer_late(struct chores *c, struct list *l)
{
    uint64_t now = clock_mono_ms(c->node->clock);
    LIST_FOREACH_SAFE (it, l) {
        struct waiting *w = LIST_ENTRY(it, struct waiting, node);
        if (now >= w->until_ms) {
            list_remove(it);
            answer_waiting(w);
        }
    }
}

static void handoffs_pass(struct chores *c, struct list *mine, bool tick)
{
    for (uint32_t i = 1; i < c->node->n_shards && !__atomic_load_n(&c->stop, __ATOMIC_RELAXED); i++) {
        if (take_dirty(c, i) || (tick && c->walks[i].release_ms <= clock_wall_ms(c->node->clock))) {
            shard_pass(c, i, tick);
            answer_late(c, mine);
        }
    }
}

static void purge_all(struct chores *c)
{
    for (uint32_t i = 0; i < c->node->n_shards && !__atomic_load_n(&c->stop, __ATOMIC_RELAXED); i++) {
        enum err e = purge_due_run(&c->worker, (struct shard_id){i}, &c->purge[i]);
        if (e != OK && e != ERR_UNAVAILABLE) {
            log_warn("courier.purge", "housekeeping will be tried again", LOG_U64("shard", i), LOG_ERR(e));
        }
    }
}

/* Waits for work or the tick. Takes what arrived. True when a tick is due. */
static bool wait_for_work(struct chores *c, uint64_t tick_ms, struct list *mine, bool *out_stop)
{
    pthread_mutex_lock(&c->lock);
    for (uint64_t now = clock_mono_ms(c->node->clock); !c->stop && !c->any_dirty && now < tick_ms;
         now = clock_mono_ms(c->node->clock)) {
        cond_wait_ms(&c->wake, &c->lock, tick_ms - now);
    }
    move_list(&c->arrived, mine);
    c->any_dirty = false;
    *out_stop = c->stop;
    pthread_mutex_unlock(&c->lock);
    return clock_mono_ms(c->node->clock) >= tick_ms;
}

/* What a node sees to once a second: itself, the other nodes, and what lies in its store for long enough. */
static void once_a_second(struct chores *c)
{
    const struct cluster *cluster = c->worker.cluster;
    node_table_refresh(cluster->table);
    (void)identity_note_made(c->node, &c->identity);
    own_row_tick(&c->row, &c->worker);
    dead_nodes_tick(c->dead_nodes, &c->worker);
    level_tick(&c->worker);
    identity_note_level(c->node, node_table_level(cluster->table), &c->identity);
    cluster_tick(cluster);
    purge_all(c);
    retention_tick(&c->worker, &c->stop);
    trace_prune_tick(&c->worker, &c->stop);
    summaries_tick(&c->worker, c->summaries);
}

static void *chores_run(void *arg)
{
    struct chores *c = arg;
    struct list mine;
    uint64_t tick_ms = 0;
    bool stop = false;
    list_init(&mine);
    while (!stop) {
        bool tick = wait_for_work(c, tick_ms, &mine, &stop);
        handoffs_pass(c, &mine, tick);
        answer_all(&mine); /* delivered, or put off to a later tick: either way the commit stands */
        if (tick && !stop) {
            once_a_second(c);
            tick_ms = clock_mono_ms(c->node->clock) + TICK_MS;
        }
    }
    return NULL;
}

/* --- life --- */

static enum err parts_new(struct chores *c, const struct chores_config *cfg)
{
    const uint32_t n = c->node->n_shards;
    c->dirty = mem_calloc(n, sizeof(*c->dirty));
    c->purge = mem_calloc(n, sizeof(*c->purge));
    c->walks = mem_calloc(n, sizeof(*c->walks));
    c->summaries = mem_calloc(n, sizeof(*c->summaries));
    if (c->dirty == NULL || c->purge == NULL || c->walks == NULL || c->summaries == NULL) {
        return ERR_NOMEM;
    }
    for (uint32_t i = 0; i < n; i++) {
        c->dirty[i] = true; /* what a crash left */
    }
    c->any_dirty = true;
    return dead_nodes_new(cfg->replace_after_ms, &c->dead_nodes);
}

enum err chores_new(const struct chores_config *cfg, struct chores **out)
{
    struct chores *c = mem_zalloc(sizeof(*c));
    if (c == NULL) {
        return ERR_NOMEM;
    }
    c->worker = cfg->worker;
    c->node = cfg->worker.node;
    c->identity = cfg->identity;
    c->row = (struct own_row){.peer = cfg->peer_address, .rpc = cfg->rpc_address, .events = cfg->events_address};
    list_init(&c->arrived);
    pthread_mutex_init(&c->lock, NULL);
    pthread_cond_init(&c->wake, NULL);
    enum err e = parts_new(c, cfg);
    if (e != OK) {
        chores_free(c);
        return e;
    }
    *out = c;
    return OK;
}

enum err chores_start(struct chores *c)
{
    identity_note_first(c->node, &c->identity);
    if (pthread_create(&c->thread, NULL, chores_run, c) != 0) {
        return ERR_NOMEM;
    }
    c->started = true;
    return OK;
}

void chores_stop(struct chores *c)
{
    if (c == NULL) {
        return;
    }
    pthread_mutex_lock(&c->lock);
    __atomic_store_n(&c->stop, true, __ATOMIC_RELAXED);
    pthread_cond_signal(&c->wake);
    pthread_mutex_unlock(&c->lock);
    if (c->started) {
        pthread_join(c->thread, NULL);
    }
    answer_all(&c->arrived);
}

void chores_free(struct chores *c)
{
    if (c == NULL) {
        return;
    }
    mem_free(c->dirty);
    mem_free(c->purge);
    mem_free(c->walks);
    mem_free(c->summaries);
    dead_nodes_free(c->dead_nodes);
    pthread_cond_destroy(&c->wake);
    pthread_mutex_destroy(&c->lock);
    mem_free(c);
}
