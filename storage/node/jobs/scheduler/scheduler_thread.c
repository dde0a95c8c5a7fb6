#include "storage/node/jobs/scheduler/scheduler_thread.h"

#include "proto/base/job.h"
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/scheduler/queue_gauges.h"
#include "storage/node/jobs/scheduler/relay_hosts_thread.h"
#include "storage/node/requests/node_calls.h"
#include "storage/node/requests/propose.h"

#define CHECK_MS 500 /* between updates of the gauges; an idle thread looks as often which shards the node leads */
#define DRAIN_MS 1000
#define FAILURE_LOG_MS 60000

struct turn_events {
    struct queue_node node; /* first */
    struct shard_id shard;
    size_t n;
    struct queue_event at[];
};

/* Made with the proposal, so that its end needs no memory. */
struct outcome {
    struct queue_node node; /* first */
    struct scheduler_thread *thread;
    uint32_t ticket;
    enum err status;
    size_t result_bytes;
    uint8_t result[SCHEDULER_RESULT_BYTES_MAX];
};

struct scheduler_thread {
    const struct node_common *node;
    struct proposer *proposer;
    struct worker worker;
    struct job job;
    struct relay_hosts_thread hosts;

    /* any thread */
    struct queue calls;
    struct queue events;
    struct queue outcomes;
    bool events_lost; /* atomic */

    /* the volume's thread */
    bool told; /* something in this turn */

    /* this thread */
    struct scheduler *scheduler;
    struct kv_txn *snapshot;
    uint64_t gauges_ms; /* when they are due */
    uint64_t quiet_until_ms;
    bool shards_stopped;
    uint64_t terms[]; /* by shard, as the scheduler was told */
};

/* --- what comes --- */

void scheduler_thread_take(struct scheduler_thread *t, struct rpc_request *r)
{
    if (queue_push(&t->calls, &r->node)) {
        job_wake(&t->job);
    }
}

void scheduler_thread_events(struct scheduler_thread *t, struct shard_id shard, const struct queue_event *events,
                             size_t n)
{
    if (worker_term(&t->worker, shard) == 0) {
        return;
    }
    struct turn_events *copy = mem_alloc(sizeof(*copy) + n * sizeof(*events));
    t->told = true;
    if (copy == NULL) {
        __atomic_store_n(&t->events_lost, true, __ATOMIC_RELEASE);
        return;
    }
    copy->shard = shard;
    copy->n = n;
    memcpy(copy->at, events, n * sizeof(*events));
    queue_push(&t->events, &copy->node);
}

static void proposal_ended(void *user, enum err status, struct slice result)
{
    struct outcome *o = user;
    o->status = status;
    o->result_bytes = size_min(result.n, sizeof(o->result));
    if (o->result_bytes > 0) {
        memcpy(o->result, result.p, o->result_bytes);
    }
    o->thread->told = true;
    queue_push(&o->thread->outcomes, &o->node);
}

/* One wake-up a turn: the leases of all shards then share an answer. */
void scheduler_thread_turned(struct scheduler_thread *t)
{
    if (t->told) {
        t->told = false;
        job_wake(&t->job);
    }
}

/* --- the scheduler's host --- */

static uint64_t term_led(const struct scheduler_thread *t, struct shard_id shard)
{
    if (node_table_is_drill(t->worker.cluster->table) || t->worker.node->origin->is_copy) {
        return 0;
    }
    return worker_term(&t->worker, shard);
}

static enum err on_snapshot(void *ctx, struct shard_id shard, struct store *out)
{
    struct scheduler_thread *t = ctx;
    if (t->snapshot == NULL) {
        TRY(kv_begin(t->node->kv, false, &t->snapshot));
    }
    TRY(volume_state_prefix(t->node->volume, shard, out->prefix));
    if (term_led(t, shard) != t->terms[shard.v]) {
        return ERR_NOT_LEADER; /* a copy may have replaced the replica since the snapshot: another prefix */
    }
    out->t = t->snapshot;
    return OK;
}

static enum err on_propose(void *ctx, const struct scheduler_proposal *p)
{
    struct scheduler_thread *t = ctx;
    struct outcome *o = mem_alloc(sizeof(*o));
    TRY_ALLOC(o);
    o->thread = t;
    o->ticket = p->ticket;
    const struct proposal_spec spec = {
        .shard = p->shard, .method = p->method, .op = p->op, .done = proposal_ended, .user = o};
    enum err e = propose_own(t->proposer, &spec);
    if (e != OK) {
        mem_free(o);
    }
    return e;
}

static void on_answer(void *ctx, void *call, enum err status, struct slice result)
{
    (void)ctx;
    rpc_request_reply(call, status, 0, result, slice_str(""));
}

static enum err on_ask_pod(void *ctx, const Pb__QueueRelayHost *pod)
{
    struct scheduler_thread *t = ctx;
    return relay_hosts_thread_ask(&t->hosts, pod);
}

static void on_suspect(void *ctx, const struct scheduler_suspect *s)
{
    (void)ctx;
    log_warn("queue.suspect",
             "several relays in a row stopped responding after they took this message from the queue; the message's "
             "next delivery attempt is postponed",
             LOG_STR("id", s->id), LOG_STR("domain", s->domain), LOG_U64("shard", s->shard.v),
             LOG_U64("attempts", s->silent), LOG_U64("wait_s", s->wait_ms / 1000));
}

static void on_failed(void *ctx, struct shard_id shard, enum err why)
{
    struct scheduler_thread *t = ctx;
    uint64_t now_ms = clock_mono_ms(t->node->clock);
    if (why != ERR_NOT_LEADER && term_led(t, shard) != 0 && now_ms >= t->quiet_until_ms) {
        t->quiet_until_ms = now_ms + FAILURE_LOG_MS;
        log_warn("queue.dispatch_failed",
                 "a shard's mail queue could not be read or written; the operation will be retried",
                 LOG_U64("shard", shard.v), LOG_ERR(why));
    }
}

/* --- the thread --- */

static struct scheduler_time thread_now(const struct scheduler_thread *t)
{
    return (struct scheduler_time){.mono_ms = clock_mono_ms(t->node->clock), .wall_ms = clock_wall_ms(t->node->clock)};
}

static void leadership_notify(struct scheduler_thread *t)
{
    bool lost = __atomic_exchange_n(&t->events_lost, false, __ATOMIC_ACQUIRE);
    const uint32_t n_shards = node_n_shards(t->node);
    scheduler_grow(t->scheduler, n_shards);
    for (struct shard_id shard = {1}; shard.v < n_shards; shard.v++) {
        if (lost) {
            scheduler_lead(t->scheduler, shard, 0); /* it then reads the shard as a new leader does */
        }
        t->terms[shard.v] = term_led(t, shard);
        scheduler_lead(t->scheduler, shard, t->terms[shard.v]);
    }
}

static void call_notify(struct scheduler_thread *t, struct rpc_request *r, struct scheduler_time now)
{
    if (r->head.method == METHOD_QUEUE_TAKE) {
        scheduler_take(t->scheduler, r, r->meta, now);
    } else if (!node_calls_pass_on(t->worker.cluster, r)) {
        SCOPED_BUF(result, RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES);
        const enum err e = scheduler_relays(t->scheduler, r->meta, now, &result);
        on_answer(t, r, e, e == OK ? buf_slice(&result) : slice_str(""));
    }
}

/* The clock is read after the inbox was taken: nothing may count as having happened earlier than it did. */
static void inbox_notify(struct scheduler_thread *t)
{
    struct queue_node *events = queue_take(&t->events);
    struct queue_node *outcomes = queue_take(&t->outcomes);
    struct queue_node *calls = queue_take(&t->calls);
    const struct scheduler_time now = thread_now(t);
    leadership_notify(t);
    while (events != NULL) {
        struct turn_events *turn = (struct turn_events *)(void *)events;
        events = events->next;
        for (size_t i = 0; i < turn->n; i++) {
            scheduler_event(t->scheduler, turn->shard, &turn->at[i], now);
        }
        mem_free(turn);
    }
    while (outcomes != NULL) {
        struct outcome *o = (struct outcome *)(void *)outcomes;
        outcomes = outcomes->next;
        scheduler_done(t->scheduler, o->ticket, ERR_RECEIVED(o->status), slice_make(o->result, o->result_bytes), now);
        mem_free(o);
    }
    while (calls != NULL) {
        struct rpc_request *r = (struct rpc_request *)(void *)calls;
        calls = calls->next;
        call_notify(t, r, now);
    }
    relay_hosts_thread_answer(&t->hosts, t->scheduler, now);
}

/* Returns how long it may sleep. */
static uint64_t thread_work(struct scheduler_thread *t)
{
    struct queue_stats stats;
    inbox_notify(t);
    const struct scheduler_time now = thread_now(t);
    uint64_t wait_ms = scheduler_run(t->scheduler, now);
    if (t->snapshot != NULL) {
        kv_abort(kv_txn_take(&t->snapshot));
    }
    if (now.mono_ms >= t->gauges_ms && queue_stats_get(t->scheduler, &stats) == OK) {
        queue_gauges_set(&stats, now.wall_ms, &t->shards_stopped);
        relay_hosts_thread_save(&t->hosts, t->scheduler);
        t->gauges_ms = now.mono_ms + CHECK_MS;
    }
    return u64_min(wait_ms, CHECK_MS);
}

static void scheduler_thread_run(void *arg)
{
    struct scheduler_thread *t = arg;
    uint64_t wait_ms = 0;
    relay_hosts_thread_load(&t->hosts, t->scheduler, thread_now(t));
    while (job_sleep(&t->job, wait_ms) == OK) {
        wait_ms = thread_work(t);
    }
    const uint64_t until_ms = clock_mono_ms(t->node->clock) + DRAIN_MS;
    wait_ms = 0;
    while (!scheduler_drain(t->scheduler) && clock_mono_ms(t->node->clock) < until_ms) {
        job_wait(&t->job, wait_ms);
        wait_ms = thread_work(t);
    }
    relay_hosts_thread_save(&t->hosts, t->scheduler);
}

/* --- life --- */

enum err scheduler_thread_new(const struct worker *w, struct node_pods pods, struct scheduler_thread **out)
{
    struct scheduler_thread *t = mem_sparse(1, sizeof(*t) + (SHARDS_MAX + 1) * sizeof(t->terms[0]));
    const struct scheduler_host host = {.ctx = t,
                                        .snapshot = on_snapshot,
                                        .propose = on_propose,
                                        .answer = on_answer,
                                        .suspect = on_suspect,
                                        .failed = on_failed,
                                        .ask_pod = pods.is_dead != NULL ? on_ask_pod : NULL};
    if (t == NULL || scheduler_new(&host, node_n_shards(w->node), &t->scheduler) != OK) {
        mem_sparse_free(t);
        return ERR_NOMEM;
    }
    t->node = w->node;
    t->proposer = w->proposer;
    t->worker = *w;
    t->hosts.data_dir = w->node->data_dir;
    t->hosts.pods = pods;
    queue_init(&t->calls);
    queue_init(&t->events);
    queue_init(&t->outcomes);
    *out = t;
    return OK;
}

enum err scheduler_thread_start(struct scheduler_thread *t)
{
    TRY(relay_hosts_thread_start(&t->hosts));
    return job_start(&t->job, "pb-scheduler", scheduler_thread_run, t);
}

void scheduler_thread_stop(struct scheduler_thread *t)
{
    if (t == NULL) {
        return;
    }
    job_stop(&t->job);
    relay_hosts_thread_stop(&t->hosts);
    scheduler_free(t->scheduler);
    for (struct queue_node *call = queue_take(&t->calls); call != NULL;) {
        struct queue_node *next = call->next;
        on_answer(t, call, ERR_UNAVAILABLE, slice_str(""));
        call = next;
    }
}

static void inbox_drop(struct queue *q)
{
    for (struct queue_node *node = queue_take(q); node != NULL;) {
        struct queue_node *next = node->next;
        mem_free(node);
        node = next;
    }
}

void scheduler_thread_free(struct scheduler_thread *t)
{
    if (t == NULL) {
        return;
    }
    inbox_drop(&t->events);
    inbox_drop(&t->outcomes);
    mem_sparse_free(t);
}
