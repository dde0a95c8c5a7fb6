#include "storage/node/writer/writer.h"

#include "proto/base/cond.h"
#include "proto/base/liveness.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/queue.h"
#include "proto/base/thread.h"
#include "replication/log/kv_checked.h"
#include "replication/volume_health.h"
#include "storage/node/cluster/left_replicas.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/cluster/peers.h"
#include "storage/node/writer/gather.h"
#include "storage/node/writer/groups.h"
#include "storage/node/writer/hints.h"
#include "storage/node/writer/restores.h"
#include "storage/node/writer/shards.h"
#include "storage/node/writer/store_metrics.h"

#define QUIET_MS 1000     /* Commits are published after such a pause, which a busy node never has. */
#define STOP_TURN_MS 20   /* while the node stops: between looks whether the thread may end */
#define HAND_OVER_MS 2000 /* for others to take over; there may be none */

struct writer {
    const struct node_common *node;
    const struct cluster *cluster;
    struct writer_events on;
    pthread_t thread;
    bool started;

    /* any thread */
    struct queue proposals;
    struct queue received;
    struct queue pulls;
    struct queue prefetched; /* the volume's jobs */
    struct prefetcher *prefetcher;
    struct gather gather;
    bool pulls_ended;     /* atomic: no more are taken */
    uint32_t writes_open; /* atomic: proposals that are not answered */
    sem_t wake;
    bool leaving;         /* atomic: other nodes are to lead */
    bool stop;            /* atomic */
    pthread_mutex_t lock; /* of the next two */
    bool led_by_others;   /* or the time for that is over */
    pthread_cond_t handed_over;

    /* this thread */
    struct shards *shards;
    struct hints *hints;
    struct groups *groups; /* but for groups_seen */
    struct rpc_server *server;
    uint64_t leave_ms;   /* since when it hands over; 0: it does not */
    uint64_t handed_ms;  /* when it last looked at that */
    uint64_t commit;     /* the store's last one, */
    uint64_t publish_ms; /* and when it is to be published */
    struct store_metrics metrics;
};

/* --- what comes, on any thread --- */

static void writer_wake(void *ctx)
{
    struct writer *w = ctx;
    (void)sem_post(&w->wake);
}

static void inbox_push(struct writer *w, struct queue *q, struct queue_node *node)
{
    if (queue_push(q, node)) {
        writer_wake(w);
    }
}

static void write_ready(void *ctx, struct proposal *p)
{
    struct writer *w = ctx;
    const bool is_first = queue_push(&w->proposals, &p->node);
    if (gather_add(&w->gather) || is_first) {
        writer_wake(w);
    }
}

static void job_ready(void *ctx, struct repl_prefetch *job)
{
    struct writer *w = ctx;
    inbox_push(w, &w->prefetched, &job->node);
}

void writer_submit(struct writer *w, struct account_write *write)
{
    __atomic_add_fetch(&w->writes_open, 1, __ATOMIC_RELAXED);
    prefetcher_submit(w->prefetcher, write);
}

void writer_answered(struct writer *w)
{
    __atomic_sub_fetch(&w->writes_open, 1, __ATOMIC_RELAXED);
}

void writer_receive(struct writer *w, struct repl_received *r)
{
    inbox_push(w, &w->received, &r->node);
}

enum err writer_pull(struct writer *w, struct volume_pull *p)
{
    if (__atomic_load_n(&w->pulls_ended, __ATOMIC_ACQUIRE)) {
        return ERR_SHUTDOWN;
    }
    inbox_push(w, &w->pulls, &p->node);
    return OK;
}

bool writer_group(struct writer *w, struct shard_id shard, struct volume_status *out, bool *out_settled)
{
    return groups_seen(w->groups, shard, out, out_settled);
}

void writer_planner_rests(struct writer *w, uint64_t generation)
{
    groups_planner_rests(w->groups, generation);
}

bool writer_planning(struct writer *w)
{
    return groups_planning(w->groups);
}

/* --- taking it; of each struct the queue's node is the first member --- */

static struct proposal *proposals_take(struct writer *w)
{
    return (struct proposal *)(void *)queue_take(&w->proposals);
}

static struct repl_received *received_take(struct writer *w)
{
    return (struct repl_received *)(void *)queue_take(&w->received);
}

static void pulls_take(struct writer *w, void (*to)(struct volume *v, struct volume_pull *p))
{
    struct queue_node *next;
    for (struct queue_node *q = queue_take(&w->pulls); q != NULL; q = next) {
        next = q->next;
        to(w->node->volume, (struct volume_pull *)(void *)q);
    }
}

static void prefetched_take(struct writer *w)
{
    struct queue_node *next;
    for (struct queue_node *q = queue_take(&w->prefetched); q != NULL; q = next) {
        next = q->next;
        volume_prefetched(w->node->volume, (struct repl_prefetch *)(void *)q);
    }
}

static void pull_refuse(struct volume *v, struct volume_pull *p)
{
    (void)v;
    p->done(p, ERR_SHUTDOWN, NULL);
}

/* The readers, which hand pulls to this thread, have ended before. */
static void pulls_end(struct writer *w)
{
    __atomic_store_n(&w->pulls_ended, true, __ATOMIC_RELEASE);
    pulls_take(w, pull_refuse);
    volume_pulls_end(w->node->volume);
}

static void received_drop(struct writer *w)
{
    for (struct repl_received *r = received_take(w); r != NULL;) {
        struct repl_received *next = (struct repl_received *)(void *)r->node.next;
        r->release(r);
        r = next;
    }
}

/* --- waiting --- */

static bool queue_is_empty(const struct queue *q)
{
    return __atomic_load_n(&q->top, __ATOMIC_ACQUIRE) == NULL;
}

static bool inbox_is_empty(const struct writer *w)
{
    return queue_is_empty(&w->proposals) && queue_is_empty(&w->received) && queue_is_empty(&w->pulls) &&
           queue_is_empty(&w->prefetched);
}

/* Returns the time until it is due. */
static uint64_t publish_if_due(struct writer *w)
{
    struct kv *kv = w->node->kv;
    uint64_t now = clock_perf_us() / 1000;
    if (kv_last_commit(kv) != w->commit) {
        w->commit = kv_last_commit(kv);
        w->publish_ms = now + QUIET_MS;
    }
    if (now < w->publish_ms) {
        return w->publish_ms - now;
    }
    kv_publish(kv);
    return UINT64_MAX;
}

/* Before a look at the inbox. Whatever comes after that look ends the next sleep. */
static void wakes_drop(struct writer *w)
{
    while (sem_trywait(&w->wake) == 0) {
    }
}

/* Sleeps until something came, `ms` have passed, a publish is due, damage is found, or the node stops. True: it stops.
 */
static bool inbox_wait(struct writer *w, uint64_t ms)
{
    ms = u64_min(ms, publish_if_due(w));
    wakes_drop(w);
    if (__atomic_load_n(&w->leaving, __ATOMIC_RELAXED)) {
        ms = u64_min(ms, STOP_TURN_MS);
    }
    if (inbox_is_empty(w) && ms > 0 && !volume_has_new_damage(w->node->volume)) {
        semaphore_wait_until_us(&w->wake, clock_perf_us() + ms * 1000);
    }
    return __atomic_load_n(&w->stop, __ATOMIC_ACQUIRE);
}

/* A message of another node ends the wait, since that node waits for the answer. */
static void batch_wait(struct writer *w)
{
    const uint64_t until_us = gather_begin(&w->gather, clock_perf_us());
    while (!gather_is_complete(&w->gather) && queue_is_empty(&w->received) && clock_perf_us() < until_us) {
        semaphore_wait_until_us(&w->wake, until_us);
    }
    gather_end(&w->gather, until_us != 0);
}

/* --- the thread --- */

/* It goes on until the thread ends, since the node may be elected again. */
static void leadership_hand_over(struct writer *w, uint64_t now)
{
    if (!__atomic_load_n(&w->leaving, __ATOMIC_RELAXED) || now - w->handed_ms < STOP_TURN_MS) {
        return;
    }
    w->handed_ms = now;
    if (w->leave_ms == 0) {
        w->leave_ms = now;
    }
    const bool done = groups_hand_over(w->groups, now) || now - w->leave_ms >= HAND_OVER_MS;
    pthread_mutex_lock(&w->lock);
    w->led_by_others = done;
    pthread_cond_signal(&w->handed_over);
    pthread_mutex_unlock(&w->lock);
}

/* Whether the thread may end: all writes are answered, and other nodes lead what they can. */
static bool may_end(const struct writer *w)
{
    return queue_is_empty(&w->proposals) && __atomic_load_n(&w->writes_open, __ATOMIC_RELAXED) == 0 && w->led_by_others;
}

static void queue_events_notify(struct writer *w)
{
    struct shard_id shard;
    const struct queue_event *events;
    size_t n;
    while (shards_take_queue_events(w->shards, &shard, &events, &n)) {
        w->on.queue_changed(w->on.ctx, shard, events, n);
    }
}

/* What follows a turn. Returns how long the next one may wait; 0: work is left over. */
static uint64_t turn_ended(struct writer *w, uint64_t wait)
{
    uint64_t now = clock_mono_ms(w->node->clock);
    bool tables;
    if (shards_take_directory_change(w->shards, &tables) || node_table_retry_is_due(w->cluster->table, now)) {
        node_table_refresh(w->cluster->table, tables);
        peers_follow_table(w->cluster->peers);
        restores_set(w->node, w->cluster->table);
    }
    if (shards_open_wanted(w->shards, w->cluster->table)) {
        wait = 0;
    }
    queue_events_notify(w);
    uint64_t others = w->on.turned(w->on.ctx, now);
    uint64_t groups = groups_run(w->groups, now);
    leadership_hand_over(w, now);
    left_replicas_run(w->cluster->left_replicas, now);
    rpc_server_cork(w->server);
    hints_publish(w->hints, w->server, now);
    rpc_server_uncork(w->server);
    store_metrics_update(w->node, now, &w->metrics);
    if (wait == 0) {
        return 0;
    }
    return u64_min(u64_min(wait, hints_wait_ms(w->hints, now) + 1), u64_min(others, groups) + 1);
}

static void replies_send(void *ctx)
{
    struct writer *w = ctx;
    rpc_server_uncork(w->server);
    rpc_server_cork(w->server);
}

/* Its answers leave together: a write for each would cost both sides more than applying a STORE does. */
static uint64_t turn_run(struct writer *w)
{
    struct volume_stats v;
    batch_wait(w);
    rpc_server_cork(w->server);
    uint64_t wait = volume_turn(w->node->volume, proposals_take(w), received_take(w));
    volume_stats(w->node->volume, &v);
    gather_turned(&w->gather, v.commit_us_total, clock_perf_us());
    rpc_server_uncork(w->server);
    return wait;
}

static void *writer_run(void *arg)
{
    struct writer *w = arg;
    uint64_t wait = 0;
    struct liveness liveness; /* groups_run wants a turn twice a second */
    liveness_begin(&liveness, "storage writer");
    kv_checked_on_damage(w->node->kv, writer_wake, w);
    volume_before_flush(w->node->volume, replies_send, w);
    restores_set(w->node, w->cluster->table);
    while (!inbox_wait(w, wait) || wait == 0 || !may_end(w)) {
        volume_prefetch_by(w->node->volume, prefetcher_for_turn(w->prefetcher));
        prefetched_take(w);
        pulls_take(w, volume_pull);
        wait = turn_ended(w, turn_run(w));
        store_metrics_count_turn(&w->metrics);
        liveness_beat(&liveness);
    }
    liveness_end(&liveness);
    kv_publish(w->node->kv);
    kv_checked_on_damage(w->node->kv, NULL, NULL);
    volume_before_flush(w->node->volume, NULL, NULL);
    pulls_end(w);
    return NULL;
}

/* --- life --- */

static enum err parts_new(struct writer *w, uint64_t dedupe_ms)
{
    const struct storage_fsm_config each = {.dedupe_ms = dedupe_ms, .touched = w->on.touched, .touched_ctx = w->on.ctx};
    TRY(shards_open(w->node, &each, &w->shards));
    TRY(prefetcher_new(w->node, dedupe_ms, &(struct prefetcher_events){w, write_ready, job_ready}, &w->prefetcher));
    TRY(hints_new(w->node, w->shards, w->on.leads, w->on.ctx, &w->hints));
    return groups_new(w->node, w->cluster, &w->groups);
}

enum err writer_new(const struct node_common *n, const struct cluster *c, uint64_t dedupe_ms,
                    const struct writer_events *on, struct writer **out)
{
    struct writer *w = mem_zalloc(sizeof(*w));
    TRY_ALLOC(w);
    w->node = n;
    w->cluster = c;
    w->on = *on;
    queue_init(&w->proposals);
    queue_init(&w->received);
    queue_init(&w->pulls);
    queue_init(&w->prefetched);
    pthread_mutex_init(&w->lock, NULL);
    sem_init(&w->wake, 0, 0);
    pthread_cond_init(&w->handed_over, NULL);
    enum err e = parts_new(w, dedupe_ms);
    if (e != OK) {
        writer_free(w);
        return e;
    }
    *out = w;
    return OK;
}

enum err writer_start(struct writer *w, struct rpc_server *server)
{
    w->server = server;
    TRY(thread_create("pb-writer", writer_run, w, &w->thread));
    w->started = true;
    return OK;
}

void writer_hand_over(struct writer *w)
{
    if (w == NULL || !w->started) {
        return;
    }
    pthread_mutex_lock(&w->lock);
    __atomic_store_n(&w->leaving, true, __ATOMIC_RELAXED);
    writer_wake(w);
    while (!w->led_by_others) {
        pthread_cond_wait(&w->handed_over, &w->lock);
    }
    pthread_mutex_unlock(&w->lock);
}

void writer_stop(struct writer *w)
{
    if (w == NULL || !w->started) {
        return;
    }
    writer_hand_over(w);
    __atomic_store_n(&w->stop, true, __ATOMIC_RELEASE);
    writer_wake(w);
    pthread_join(w->thread, NULL);
    w->started = false;
}

void writer_free(struct writer *w)
{
    if (w == NULL) {
        return;
    }
    volume_prefetch_by(w->node->volume, (struct repl_prefetcher){.submit = NULL});
    prefetcher_free(w->prefetcher);
    prefetched_take(w);
    received_drop(w);
    groups_free(w->groups);
    hints_free(w->hints);
    shards_close(w->shards);
    pthread_cond_destroy(&w->handed_over);
    sem_destroy(&w->wake);
    pthread_mutex_destroy(&w->lock);
    mem_free(w);
}
