#include "storage/node/chores/dispatcher.h"

#include "proto/base/cond.h"
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/node/chores/queue_gauges.h"
#include "storage/node/requests/propose.h"

#define LOOK_MS 500 /* between updates of the gauges; an idle thread looks as often which shards the node leads */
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
    struct dispatcher *dispatcher;
    uint32_t ticket;
    enum err status;
    size_t result_bytes;
    uint8_t result[DISPATCH_RESULT_BYTES_MAX];
};

struct dispatcher {
    const struct node_common *node;
    struct proposer *proposer;
    struct worker worker;
    pthread_t thread;
    bool started;

    /* any thread */
    struct queue calls;
    struct queue events;
    struct queue outcomes;
    bool events_lost; /* atomic */
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool woken;
    bool stop;

    /* the volume's thread */
    bool told; /* something in this turn */

    /* this thread */
    struct dispatch *dispatch;
    struct kv_txn *snapshot;
    uint64_t gauges_ms; /* when they are due */
    uint64_t quiet_until_ms;
    bool shards_stopped;
    uint64_t terms[]; /* by shard, as the dispatcher was told */
};

/* --- what comes --- */

static void dispatcher_wake(struct dispatcher *d)
{
    pthread_mutex_lock(&d->lock);
    d->woken = true;
    pthread_mutex_unlock(&d->lock);
    pthread_cond_signal(&d->wake);
}

void dispatcher_take(struct dispatcher *d, struct rpc_request *r)
{
    if (queue_push(&d->calls, &r->node)) {
        dispatcher_wake(d);
    }
}

void dispatcher_events(struct dispatcher *d, struct shard_id shard, const struct queue_event *events, size_t n)
{
    if (worker_term(&d->worker, shard) == 0) {
        return;
    }
    struct turn_events *copy = mem_alloc(sizeof(*copy) + n * sizeof(*events));
    d->told = true;
    if (copy == NULL) {
        __atomic_store_n(&d->events_lost, true, __ATOMIC_RELEASE);
        return;
    }
    copy->shard = shard;
    copy->n = n;
    memcpy(copy->at, events, n * sizeof(*events));
    queue_push(&d->events, &copy->node);
}

static void proposal_ended(void *user, enum err status, struct slice result)
{
    struct outcome *o = user;
    o->status = status;
    o->result_bytes = size_min(result.n, sizeof(o->result));
    if (o->result_bytes > 0) {
        memcpy(o->result, result.p, o->result_bytes);
    }
    o->dispatcher->told = true;
    queue_push(&o->dispatcher->outcomes, &o->node);
}

/* One wake-up a turn: the leases of all shards then share an answer. */
void dispatcher_turned(struct dispatcher *d)
{
    if (d->told) {
        d->told = false;
        dispatcher_wake(d);
    }
}

/* --- the dispatcher's host --- */

static uint64_t term_led(const struct dispatcher *d, struct shard_id shard)
{
    return worker_term(&d->worker, shard);
}

static enum err on_snapshot(void *ctx, struct shard_id shard, struct store *out)
{
    struct dispatcher *d = ctx;
    if (d->snapshot == NULL) {
        TRY(kv_begin(d->node->kv, false, &d->snapshot));
    }
    TRY(volume_state_prefix(d->node->volume, shard, out->prefix));
    if (term_led(d, shard) != d->terms[shard.v]) {
        return ERR_NOT_LEADER; /* a copy may have replaced the replica since the snapshot: another prefix */
    }
    out->t = d->snapshot;
    return OK;
}

static enum err on_propose(void *ctx, const struct dispatch_proposal *p)
{
    struct dispatcher *d = ctx;
    struct outcome *o = mem_alloc(sizeof(*o));
    if (o == NULL) {
        return ERR_NOMEM;
    }
    o->dispatcher = d;
    o->ticket = p->ticket;
    const struct proposal_spec spec = {
        .shard = p->shard, .method = p->method, .op = p->op, .done = proposal_ended, .user = o};
    enum err e = propose_own(d->proposer, &spec);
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

static void on_suspect(void *ctx, const struct dispatch_suspect *s)
{
    (void)ctx;
    log_warn("queue.suspect", "several relays in a row took this message and fell silent; its next attempt is put off",
             LOG_STR("id", s->id), LOG_STR("domain", s->domain), LOG_U64("shard", s->shard.v),
             LOG_U64("attempts", s->silent), LOG_U64("wait_s", s->wait_ms / 1000));
}

static void on_failed(void *ctx, struct shard_id shard, enum err why)
{
    struct dispatcher *d = ctx;
    uint64_t now_ms = clock_mono_ms(d->node->clock);
    if (why != ERR_NOT_LEADER && term_led(d, shard) != 0 && now_ms >= d->quiet_until_ms) {
        d->quiet_until_ms = now_ms + FAILURE_LOG_MS;
        log_warn("queue.dispatch_failed", "a shard's queue could not be read or written; it is tried again",
                 LOG_U64("shard", shard.v), LOG_ERR(why));
    }
}

/* --- the thread --- */

static struct dispatch_time dispatcher_now(const struct dispatcher *d)
{
    return (struct dispatch_time){.mono_ms = clock_mono_ms(d->node->clock), .wall_ms = clock_wall_ms(d->node->clock)};
}

static void leadership_tell(struct dispatcher *d)
{
    bool lost = __atomic_exchange_n(&d->events_lost, false, __ATOMIC_ACQUIRE);
    const uint32_t n_shards = node_n_shards(d->node);
    dispatch_grow(d->dispatch, n_shards);
    for (struct shard_id shard = {1}; shard.v < n_shards; shard.v++) {
        if (lost) {
            dispatch_lead(d->dispatch, shard, 0); /* it then reads the shard as a new leader does */
        }
        d->terms[shard.v] = term_led(d, shard);
        dispatch_lead(d->dispatch, shard, d->terms[shard.v]);
    }
}

/* The clock is read after the inbox was taken: nothing may count as having happened earlier than it did. */
static void inbox_tell(struct dispatcher *d)
{
    struct queue_node *events = queue_take(&d->events);
    struct queue_node *outcomes = queue_take(&d->outcomes);
    struct queue_node *calls = queue_take(&d->calls);
    const struct dispatch_time now = dispatcher_now(d);
    leadership_tell(d);
    while (events != NULL) {
        struct turn_events *turn = (struct turn_events *)(void *)events;
        events = events->next;
        for (size_t i = 0; i < turn->n; i++) {
            dispatch_event(d->dispatch, turn->shard, &turn->at[i], now);
        }
        mem_free(turn);
    }
    while (outcomes != NULL) {
        struct outcome *o = (struct outcome *)(void *)outcomes;
        outcomes = outcomes->next;
        dispatch_done(d->dispatch, o->ticket, o->status, slice_make(o->result, o->result_bytes), now);
        mem_free(o);
    }
    while (calls != NULL) {
        struct rpc_request *r = (struct rpc_request *)(void *)calls;
        calls = calls->next;
        dispatch_take(d->dispatch, r, r->meta, now);
    }
}

/* Returns how long it may sleep. */
static uint64_t dispatcher_work(struct dispatcher *d)
{
    struct census census;
    inbox_tell(d);
    const struct dispatch_time now = dispatcher_now(d);
    uint64_t wait_ms = dispatch_run(d->dispatch, now);
    if (d->snapshot != NULL) {
        kv_abort(kv_txn_take(&d->snapshot));
    }
    if (now.mono_ms >= d->gauges_ms && census_take(d->dispatch, &census) == OK) {
        queue_gauges_set(&census, now.wall_ms, &d->shards_stopped);
        d->gauges_ms = now.mono_ms + LOOK_MS;
    }
    return u64_min(wait_ms, LOOK_MS);
}

/* True: the node stops. */
static bool dispatcher_sleep(struct dispatcher *d, uint64_t ms)
{
    pthread_mutex_lock(&d->lock);
    if (!d->woken && ms > 0) {
        cond_wait_ms(&d->wake, &d->lock, ms);
    }
    d->woken = false;
    bool stop = d->stop;
    pthread_mutex_unlock(&d->lock);
    return stop;
}

static void *dispatcher_run(void *arg)
{
    struct dispatcher *d = arg;
    uint64_t wait_ms = 0;
    while (!dispatcher_sleep(d, wait_ms)) {
        wait_ms = dispatcher_work(d);
    }
    const uint64_t until_ms = clock_mono_ms(d->node->clock) + DRAIN_MS;
    wait_ms = 0;
    while (!dispatch_drain(d->dispatch) && clock_mono_ms(d->node->clock) < until_ms) {
        dispatcher_sleep(d, wait_ms);
        wait_ms = dispatcher_work(d);
    }
    return NULL;
}

/* --- life --- */

enum err dispatcher_new(const struct worker *w, struct dispatcher **out)
{
    struct dispatcher *d = mem_sparse(1, sizeof(*d) + (SHARDS_MAX + 1) * sizeof(d->terms[0]));
    const struct dispatch_host host = {.ctx = d,
                                       .snapshot = on_snapshot,
                                       .propose = on_propose,
                                       .answer = on_answer,
                                       .suspect = on_suspect,
                                       .failed = on_failed};
    if (d == NULL || dispatch_new(&host, node_n_shards(w->node), &d->dispatch) != OK) {
        mem_sparse_free(d);
        return ERR_NOMEM;
    }
    d->node = w->node;
    d->proposer = w->proposer;
    d->worker = *w;
    queue_init(&d->calls);
    queue_init(&d->events);
    queue_init(&d->outcomes);
    pthread_mutex_init(&d->lock, NULL);
    pthread_cond_init(&d->wake, NULL);
    *out = d;
    return OK;
}

enum err dispatcher_start(struct dispatcher *d)
{
    if (pthread_create(&d->thread, NULL, dispatcher_run, d) != 0) {
        return ERR_NOMEM;
    }
    d->started = true;
    return OK;
}

void dispatcher_stop(struct dispatcher *d)
{
    if (d == NULL) {
        return;
    }
    if (d->started) {
        pthread_mutex_lock(&d->lock);
        d->stop = true;
        pthread_mutex_unlock(&d->lock);
        dispatcher_wake(d);
        pthread_join(d->thread, NULL);
    }
    dispatch_free(d->dispatch);
    for (struct queue_node *call = queue_take(&d->calls); call != NULL;) {
        struct queue_node *next = call->next;
        on_answer(d, call, ERR_UNAVAILABLE, slice_str(""));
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

void dispatcher_free(struct dispatcher *d)
{
    if (d == NULL) {
        return;
    }
    inbox_drop(&d->events);
    inbox_drop(&d->outcomes);
    pthread_cond_destroy(&d->wake);
    pthread_mutex_destroy(&d->lock);
    mem_sparse_free(d);
}
