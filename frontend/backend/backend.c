#include "frontend/backend/backend.h"

#include <poll.h>

#include "frontend/backend/backend_caches.h"
#include "frontend/backend/backend_internal.h"
#include "frontend/backend/backend_node.h"
#include "frontend/backend/reply_cache.h"
#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/fault.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define CACHE_BYTES_MAX (16 * 1024 * 1024)
#define PROGRAMS_BYTES_MAX (64 * 1024 * 1024)
#define RETRY_FIRST_MS UINT64_C(10)
#define RETRY_MAX_MS 200
#define TIMEOUT_DEFAULT_MS 30000
#define INFLIGHT_DEFAULT 4096
#define LOST_CHECK_MS 250
#define INSIST_TIMES UINT64_C(4)
#define INSIST_MS_MAX 240000 /* storage refuses requests that were issued five minutes ago */
#define MOVED_HOPS 3         /* followed without a pause */
#define UPLOAD_DEFAULT_BYTES (64u * 1024 * 1024)

METRIC_COUNTER(metric_calls, "pillarbox_backend_calls_total", "Storage calls by this frontend");
METRIC_COUNTER(metric_retries, "pillarbox_backend_retries_total", "Storage calls sent again with the same request id");
METRIC_COUNTER(metric_moved, "pillarbox_backend_moved_total",
               "Storage calls sent again to the shard that their account has moved to");
METRIC_COUNTER(metric_cut, "pillarbox_backend_cut_total",
               "Storage calls taken back from a node that stopped answering or leading");
METRIC_COUNTER(metric_failed, "pillarbox_backend_unavailable_total", "Storage calls given up at their deadline");
METRIC_HISTOGRAM(metric_latency, "pillarbox_backend_seconds", "Duration of storage calls, retries included");

static enum err nodes_start(struct backend *b, struct buf *why)
{
    struct nodes_config cfg = {.seeds = b->cfg.rpc_urls,
                               .events_url = b->cfg.pub_url,
                               .inflight_max = b->cfg.inflight_max == 0 ? INFLIGHT_DEFAULT : b->cfg.inflight_max,
                               .ops = &watch_ops,
                               .user = b->watches,
                               .tls = b->cfg.tls};
    return nodes_open(&cfg, &b->nodes, why);
}

static enum err backend_caches_open(struct backend *b)
{
    (void)pthread_mutex_init(&b->directory.lock, NULL);
    TRY(reply_cache_open(CACHE_BYTES_MAX, &b->resolved));
    TRY(reply_cache_open(CACHE_BYTES_MAX, &b->settings));
    return reply_cache_open(PROGRAMS_BYTES_MAX, &b->programs);
}

static enum err backend_start(struct backend *b, struct buf *why)
{
    upload_metrics_register();
    TRY(backend_caches_open(b));
    TRY(watch_registry_open(b, &b->watches));
    TRY(session_registry_open(b, &b->sessions));
    TRY(nodes_start(b, why));
    TRY(watch_registry_start(b->watches));
    return session_registry_start(b->sessions);
}

enum err backend_open(const struct backend_config *cfg, struct backend **out, struct buf *why)
{
    struct backend *b = mem_zalloc(sizeof(*b));
    if (b == NULL) {
        return ERR_NOMEM;
    }
    b->cfg = *cfg;
    if (cfg->timeout_ms == 0) {
        b->cfg.timeout_ms = TIMEOUT_DEFAULT_MS;
    }
    if (cfg->upload_bytes_max == 0) {
        b->cfg.upload_bytes_max = UPLOAD_DEFAULT_BYTES;
    }
    enum err e = backend_start(b, why);
    if (e != OK) {
        backend_close(b);
        return e;
    }
    *out = b;
    return OK;
}

enum err backend_open_lent(const struct backend_lender *lender, struct backend **out)
{
    struct backend *b = mem_zalloc(sizeof(*b));
    if (b == NULL) {
        return ERR_NOMEM;
    }
    b->lender = *lender;
    enum err e = backend_caches_open(b);
    if (e != OK) {
        backend_close(b);
        return e;
    }
    *out = b;
    return OK;
}

void backend_close(struct backend *b)
{
    if (b->sessions != NULL) {
        session_registry_stop(b->sessions);
        session_registry_close(b->sessions);
    }
    if (b->watches != NULL) {
        watch_registry_stop(b->watches);
    }
    if (b->nodes != NULL) {
        nodes_close(b->nodes);
    }
    if (b->watches != NULL) {
        watch_registry_close(b->watches);
    }
    reply_cache_close(b->resolved);
    reply_cache_close(b->settings);
    reply_cache_close(b->programs);
    (void)pthread_mutex_destroy(&b->directory.lock);
    mem_free(b);
}

bool backend_ready(const struct backend *b)
{
    return nodes_ready(b->nodes);
}

bool backend_replaced(const struct backend *b)
{
    return nodes_replaced(b->nodes);
}

uint64_t backend_wall_ms(const struct backend *b)
{
    return clock_wall_ms(clock_system()) - (uint64_t)backend_clock_ahead_ms(b);
}

int64_t backend_clock_ahead_ms(const struct backend *b)
{
    if (b->lender.call != NULL) {
        return b->lender.clock_ahead_ms;
    }
    return nodes_clock_ahead_ms(b->nodes);
}

uint8_t backend_level(const struct backend *b)
{
    if (b->lender.call != NULL) {
        return b->lender.level;
    }
    return nodes_level(b->nodes);
}

struct reply_cache *backend_programs(const struct backend *b)
{
    return b->programs;
}

void backend_pause(const struct backend *b, uint64_t ms)
{
    if (b->lender.call != NULL) {
        (void)poll(NULL, 0, (int)ms);
    } else {
        fiber_sleep(ms);
    }
}

static void *allocate(void *arena, size_t n)
{
    return arena_alloc(arena, n);
}

static void allocate_free(void *arena, void *p)
{
    (void)arena;
    (void)p;
}

ProtobufCAllocator backend_allocator(struct arena *arena)
{
    ProtobufCAllocator a = {allocate, allocate_free, arena};
    return a;
}

/* Failures that say nothing about the request: worth another try with the same id. */
static bool retryable(enum err e)
{
    return e == ERR_CLOSED || e == ERR_UNAVAILABLE || e == ERR_NOT_LEADER || e == ERR_OVERLOAD;
}

/* --- one attempt: sent from the fiber, answered on any thread, maybe at once, finished on the fiber's loop --- */

struct attempt {
    struct rpc_call call;
    struct node_route route;
    struct loop_task task;
    struct loop_timer timer;
    struct fiber *fiber;
    struct loop *loop;
    struct nodes *nodes; /* is told when the answer is late; NULL: the call may wait for long */
    const bool *cancel;  /* NULL: nobody does */
    bool done;
    uint64_t insist_until_ms; /* the deadline from the first answer on that fails to come; 0: it stays */
};

static void attempt_wake(struct loop *l, struct loop_task *t)
{
    struct attempt *a = (struct attempt *)(void *)((char *)t - offsetof(struct attempt, task));
    (void)l;
    a->done = true;
    fiber_wake(a->fiber);
}

static void attempt_done(struct rpc_call *c)
{
    struct attempt *a = c->user;
    loop_post(a->loop, &a->task);
}

static void attempt_check(struct loop *l, struct loop_timer *t)
{
    struct attempt *a = (struct attempt *)(void *)((char *)t - offsetof(struct attempt, timer));
    (void)l;
    if (a->nodes != NULL) {
        nodes_suspect(a->nodes, &a->route);
    }
    fiber_wake(a->fiber);
}

/* The transport's error, or the method's status. */
static enum err attempt_wait(struct nodes *m, struct attempt *a)
{
    bool watched = !nodes_alone(m);
    while (!a->done) {
        if (watched && !a->timer.armed) {
            loop_timer_arm(a->loop, &a->timer, LOST_CHECK_MS);
        }
        fiber_park();
        if (!a->done && ((watched && nodes_lost(m, &a->route)) || (a->cancel != NULL && *a->cancel)) &&
            rpc_client_cancel(a->route.client, &a->call)) {
            metric_inc(&metric_cut);
            a->call.status = ERR_UNAVAILABLE;
            break;
        }
    }
    loop_timer_cancel(a->loop, &a->timer);
    if (a->call.status != OK) {
        return a->call.status;
    }
    return a->call.reply.head.status;
}

static enum err attempt_send(struct nodes *m, struct attempt *a)
{
    a->task.fn = attempt_wake;
    a->fiber = fiber_self();
    a->loop = fiber_loop();
    a->call.done = attempt_done;
    a->call.user = a;
    a->done = false;
    loop_timer_init(&a->timer, attempt_check);
    ASSERT(a->fiber != NULL);
    TRY(rpc_client_send(a->route.client, &a->call));
    return attempt_wait(m, a);
}

/* The reply is the caller's to release. out_again: another node may be tried at once. */
static enum err attempt_run(struct nodes *m, struct attempt *a, bool *out_again)
{
    TRY(nodes_take(m, &a->route));
    enum err e = attempt_send(m, a);
    nodes_give(m, &a->route);
    *out_again = retryable(e) && nodes_failed(m, &a->route, e, a->call.reply.head.hint);
    return e;
}

static uint64_t backoff_ms(unsigned tries)
{
    uint64_t ms = RETRY_FIRST_MS << (size_min(tries, 6));
    ms = u64_min(ms, RETRY_MAX_MS);
    return ms / 2 + rng_below(rng_system(), ms / 2 + 1);
}

/* The caller's error when the deadline ends the retries. */
static enum err given_up(enum err e)
{
    metric_inc(&metric_failed);
    if (e == ERR_OVERLOAD || e == ERR_TIMEOUT) {
        return e;
    }
    return ERR_UNAVAILABLE;
}

/* Sends the same call to the shard where the account lives now. If two shards name each other, the account is being
 * moved, and the next try comes after a pause. False: the call must stay in its shard. */
static bool backend_follow(struct attempt *a, bool pinned, unsigned *io_hops, bool *out_again)
{
    uint64_t to = a->call.reply.head.hint;
    if (pinned || to == 0 || to > UINT32_MAX) {
        return false;
    }
    metric_inc(&metric_moved);
    a->call.head.shard.v = (uint32_t)to;
    a->route = (struct node_route){.shard = a->call.head.shard};
    *out_again = ++*io_hops % MOVED_HOPS != 0;
    return true;
}

/* pinned: as in struct backend_request. */
static enum err call_until(struct backend *b, struct attempt *a, bool pinned, uint64_t deadline)
{
    unsigned hops = 0;
    for (unsigned tries = 0;;) {
        bool again = false;
        uint64_t now = clock_mono_ms(clock_system());
        if (now >= deadline) {
            return given_up(ERR_TIMEOUT);
        }
        a->call.timeout_ms = (uint32_t)(deadline - now);
        a->call.head.budget_ms = a->call.timeout_ms;
        a->call.status = OK;
        enum err e = attempt_run(b->nodes, a, &again);
        bool insists = a->call.status != OK && a->insist_until_ms > deadline;
        if (insists) {
            deadline = a->insist_until_ms;
        }
        if (e == ERR_MOVED) {
            if (!backend_follow(a, pinned, &hops, &again)) {
                return ERR_UNAVAILABLE;
            }
            e = ERR_UNAVAILABLE; /* what the caller hears if there is no time for the other shard */
        }
        bool closed = e == ERR_UNAVAILABLE && nodes_restoring(b->nodes);
        if ((!retryable(e) || closed) && !insists) {
            return e;
        }
        rpc_reply_fini(&a->call.reply);
        uint64_t pause = again ? 0 : backoff_ms(tries++);
        if (clock_mono_ms(clock_system()) + pause >= deadline) {
            return given_up(e);
        }
        metric_inc(&metric_retries);
        if (pause > 0) {
            fiber_sleep(pause);
        }
    }
}

static enum err backend_pack(const ProtobufCMessage *message, struct arena *arena, struct slice *out)
{
    *out = slice_make(NULL, 0);
    if (message == NULL) {
        return OK;
    }
    size_t n = protobuf_c_message_get_packed_size(message);
    uint8_t *p = arena_alloc(arena, n + 1);
    if (p == NULL) {
        return ERR_LIMIT;
    }
    protobuf_c_message_pack(message, p);
    *out = slice_make(p, n);
    return OK;
}

/* Returns the call's status, or ERR_CORRUPT for an answer that cannot be read. */
static enum err backend_unpack(enum method method, struct arena *arena, enum err status, struct backend_reply *out)
{
    const struct method_info *info = method_info(method);
    struct slice meta = out->raw.meta;
    ProtobufCAllocator alloc = backend_allocator(arena);
    if (info->reply == NULL || (status != OK && meta.n == 0)) {
        return status;
    }
    out->message = protobuf_c_message_unpack(info->reply, &alloc, meta.n, meta.p);
    if (out->message == NULL && status == OK) {
        return ERR_CORRUPT;
    }
    return status;
}

static enum err call_nodes(struct backend *b, const struct backend_request *req, struct arena *arena,
                           struct backend_reply *out)
{
    struct attempt a = {.route = {.shard = req->shard}, .nodes = b->nodes};
    uint64_t start = clock_perf_us();
    metric_inc(&metric_calls);
    TRY(backend_pack(req->message, arena, &a.call.meta));
    a.call.attach = req->attach;
    a.call.head = (struct rpc_head){.method = (uint16_t)req->method,
                                    .shard = req->shard,
                                    .account = req->account,
                                    .request_id = req->request_id != NULL ? *req->request_id : rng_u128(rng_system()),
                                    .issue_ms = backend_wall_ms(b)};
    uint32_t timeout = req->timeout_ms == 0 ? b->cfg.timeout_ms : req->timeout_ms;
    uint64_t now_ms = clock_mono_ms(clock_system());
    if (req->insists) {
        a.insist_until_ms = now_ms + u64_min(INSIST_TIMES * timeout, INSIST_MS_MAX);
    }
    enum err e = call_until(b, &a, req->pinned, now_ms + timeout);
    if (method_info(req->method)->write) {
        fault_pass(FAULT_ANSWER_BEFORE);
    }
    out->shard = a.call.head.shard;
    out->raw = a.call.reply;
    out->attach = out->raw.attach;
    if (out->raw.msg != NULL) {
        e = backend_unpack(req->method, arena, e, out);
    }
    metric_observe_us(&metric_latency, clock_perf_us() - start);
    return e;
}

static enum err call_lender(const struct backend_lender *lender, const struct backend_request *req, struct arena *arena,
                            struct backend_reply *out)
{
    SCOPED_BUF(meta, RPC_RECV_BYTES_MAX);
    SCOPED_BUF(attach, RPC_RECV_BYTES_MAX);
    TRY(lender->call(lender->user, req, &meta, &attach));
    out->raw.meta = slice_make(arena_slice_str(arena, buf_slice(&meta)), meta.len);
    out->attach = slice_make(arena_slice_str(arena, buf_slice(&attach)), attach.len);
    if (out->raw.meta.p == NULL || out->attach.p == NULL) {
        return ERR_LIMIT;
    }
    return backend_unpack(req->method, arena, OK, out);
}

enum err backend_call(struct backend *b, const struct backend_request *req, struct arena *arena,
                      struct backend_reply *out)
{
    memset(out, 0, sizeof(*out));
    if (b->lender.call == NULL) {
        return call_nodes(b, req, arena, out);
    }
    return call_lender(&b->lender, req, arena, out);
}

size_t backend_node_ids(const struct backend *b, uint64_t out[NODES_MAX])
{
    return nodes_ids(b->nodes, out);
}

enum err backend_node_call(struct backend *b, const struct backend_node_request *req, struct arena *arena,
                           struct backend_reply *out)
{
    struct attempt a = {.cancel = req->cancel, .call.timeout_ms = req->timeout_ms};
    memset(out, 0, sizeof(*out));
    a.call.head = (struct rpc_head){.method = (uint16_t)req->method,
                                    .issue_ms = backend_wall_ms(b),
                                    .budget_ms = req->timeout_ms,
                                    .hint = req->hint};
    TRY(backend_pack(req->message, arena, &a.call.meta));
    TRY(nodes_take_node(b->nodes, req->node, &a.route));
    enum err e = attempt_send(b->nodes, &a);
    if (a.call.status == ERR_TIMEOUT) {
        nodes_suspect(b->nodes, &a.route);
    }
    nodes_give(b->nodes, &a.route);
    out->raw = a.call.reply;
    out->attach = out->raw.attach;
    return backend_unpack(req->method, arena, e, out);
}

enum err backend_message_copy(const ProtobufCMessage *message, struct arena *arena, ProtobufCMessage **out)
{
    SCOPED_ARENA(scratch, RPC_RECV_BYTES_MAX);
    ProtobufCAllocator alloc = backend_allocator(arena);
    struct slice packed;
    TRY(backend_pack(message, &scratch, &packed));
    ProtobufCMessage *copy = protobuf_c_message_unpack(message->descriptor, &alloc, packed.n, packed.p);
    if (copy == NULL) {
        return ERR_NOMEM;
    }
    *out = copy;
    return OK;
}

void backend_reply_fini(struct backend_reply *r)
{
    rpc_reply_fini(&r->raw);
    memset(r, 0, sizeof(*r));
}

enum err backend_account_call(struct backend *b, struct account_ref *a, enum method m, const ProtobufCMessage *message,
                              struct slice attach, struct arena *arena, struct backend_reply *out)
{
    struct backend_request req = {
        .shard = a->shard, .account = a->id, .method = m, .message = message, .attach = attach};
    enum err e = backend_call(b, &req, arena, out);
    if (out->shard.v != 0) {
        a->shard = out->shard;
    }
    return e;
}
