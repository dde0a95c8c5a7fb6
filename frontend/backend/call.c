/* A call, as backend.h describes it: its request id, the features that it needs, its retries, and the way to an account
 * that has moved. */
#include <poll.h>

#include "frontend/backend/backend_internal.h"
#include "frontend/backend/watch_internal.h"
#include "frontend/net/fiber.h"
#include "proto/base/clock.h"
#include "proto/base/fault.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/mail/actor.h"

#define RETRY_FIRST_MS UINT64_C(10)
#define RETRY_MAX_MS 200
#define RETRY_SOON_MS 20 /* between the tries of a call that looks for a leader, */
#define RETRY_SHARE 8    /* or this share of the time that it has paused so far */
#define INSIST_TIMES UINT64_C(4)
#define INSIST_MS_MAX 240000 /* storage refuses requests that were issued five minutes ago */
#define MOVED_HOPS 3         /* followed without a pause */
#define ONCE_TIMEOUT_MS 2000
#define RISE_TRIES 400 /* for a level that is about to come */
#define RISE_PAUSE_MS 25
#define MAP_ARENA_BYTES (8 * 1024 * 1024)

METRIC_COUNTER(metric_calls, "pillarbox_backend_calls_total", "Number of storage calls made by this frontend.");
METRIC_COUNTER(metric_retries, "pillarbox_backend_retries_total",
               "Number of storage calls retried with the same request id.");
METRIC_COUNTER(metric_moved, "pillarbox_backend_moved_total",
               "Number of storage calls redirected because their account has moved to another shard.");
METRIC_COUNTER(metric_failed, "pillarbox_backend_unavailable_total",
               "Number of storage calls that failed because their deadline passed.");
METRIC_HISTOGRAM(metric_latency, "pillarbox_backend_seconds", "Duration of storage calls, including retries.");

struct call {
    struct backend *backend;
    const struct backend_request *req;
    const Pb__Actor *actor; /* NULL: the owner */
    struct attempt attempt;
    uint32_t timeout_ms;
    uint64_t began_ms;
    uint64_t deadline_ms;
    uint64_t paused_ms;
    unsigned pauses;
    unsigned hops; /* to other shards */
    bool out_of_time;
};

void backend_pause(uint64_t ms)
{
    if (fiber_self() != NULL) {
        fiber_sleep(ms);
    } else {
        (void)poll(NULL, 0, (int)ms);
    }
}

static bool has_gateway(const struct backend *b)
{
    return b->nodes == NULL;
}

static void *caller_of(const struct call *c)
{
    return c->req->caller != NULL ? c->req->caller : c->backend->gateway.caller;
}

/* --- retries --- */

/* Failures that say nothing about the request: worth another try with the same id. A gateway may have waited for a
 * leader in vain. */
static bool is_temporary(const struct call *c, enum err e)
{
    return e == ERR_CLOSED || e == ERR_UNAVAILABLE || e == ERR_NOT_LEADER || e == ERR_OVERLOAD ||
           (e == ERR_TIMEOUT && has_gateway(c->backend));
}

/* The reply is the caller's to release. out_again: another node may be tried at once. */
static enum err call_try(struct call *c, uint64_t left_ms, bool *out_again)
{
    struct backend *b = c->backend;
    struct attempt *a = &c->attempt;
    a->call.timeout_ms = a->call.head.budget_ms = has_gateway(b) ? c->timeout_ms : (uint32_t)left_ms;
    a->call.status = OK;
    TRY(has_gateway(b) ? gateway_link_take(&b->gateway.link, a, left_ms) : nodes_take(b->nodes, &a->route));
    if (b->watches != NULL) {
        a->call.head.hint = watch_token(b->watches, a->route.slot, &a->call.head);
    }
    enum err e = attempt_send(a);
    if (e == OK) {
        e = attempt_wait(a);
    }
    *out_again =
        is_temporary(c, e) && a->nodes != NULL && nodes_failed(a->nodes, &a->route, e, a->call.reply.head.hint);
    return e;
}

/* Sends the same call to the shard where the account lives now. If two shards name each other, the account is being
 * moved, and the next try comes after a pause. False: the call must stay in its shard. */
static bool call_follow(struct call *c, bool *out_again)
{
    struct attempt *a = &c->attempt;
    uint64_t to = a->call.reply.head.hint;
    if (c->req->pinned || to == 0 || to > UINT32_MAX) {
        return false;
    }
    metric_inc(&metric_moved);
    a->call.head.shard.v = (uint32_t)to;
    a->route = (struct node_route){.shard = a->call.head.shard};
    if (c->backend->watches != NULL) {
        watch_account_moved(c->backend->watches, c->req->account, a->call.head.shard);
    }
    *out_again = ++c->hops % MOVED_HOPS != 0;
    return true;
}

/* Moves the deadline of a call that insists, at the first answer that fails to come. */
static bool call_insists(struct call *c)
{
    const uint64_t until_ms = c->began_ms + u64_min(INSIST_TIMES * c->timeout_ms, INSIST_MS_MAX);
    if (!c->req->insists || c->attempt.call.status == OK || until_ms <= c->deadline_ms) {
        return false;
    }
    c->deadline_ms = until_ms;
    return true;
}

/* Whether this temporary failure will outlast the call. again: no pause is due yet. */
static bool call_is_hopeless(const struct call *c, enum err e, bool again)
{
    const struct backend *b = c->backend;
    if (!has_gateway(b)) {
        return e == ERR_UNAVAILABLE && nodes_restoring(b->nodes);
    }
    return !again && b->gateway.hooks != NULL &&
           b->gateway.hooks->gives_up(caller_of(c), c->req, c->attempt.call.head.shard, e,
                                      clock_mono_ms(clock_system()) - c->began_ms);
}

/* An overloaded node is left alone for longer and longer. A new leader may serve at any moment, and may take two or
 * three tries to find. */
static uint64_t backoff_ms(struct call *c, enum err e)
{
    if (has_gateway(c->backend)) {
        return RETRY_MAX_MS;
    }
    uint64_t ms = u64_min(RETRY_FIRST_MS << size_min(c->pauses++, 6), RETRY_MAX_MS);
    if (e != ERR_OVERLOAD) {
        ms = u64_min(ms, u64_max(RETRY_SOON_MS, c->paused_ms / RETRY_SHARE));
    }
    ms = ms / 2 + rng_below(rng_system(), ms / 2 + 1);
    c->paused_ms += ms;
    return ms;
}

/* A process may start before its cluster does. Calls that began before it was first ready indicate no outage. */
static void call_count_failure(const struct call *c, bool failed)
{
    metric_add(&metric_failed, failed && c->began_ms >= backend_first_ready_ms());
}

/* The caller's error when the deadline ends the retries. */
static enum err call_expire(struct call *c, enum err e)
{
    c->out_of_time = true;
    call_count_failure(c, !c->req->once);
    if (e == ERR_OVERLOAD || e == ERR_TIMEOUT || has_gateway(c->backend)) {
        return e;
    }
    return ERR_UNAVAILABLE;
}

/* A caller that sets a short time limit expects that a sound node misses it now and then. */
static bool call_is_unanswered(const struct call *c)
{
    return c->attempt.call.status == ERR_TIMEOUT && !c->req->once &&
           (c->timeout_ms >= c->backend->cfg.timeout_ms || c->attempt.route.doubtful);
}

static enum err call_until_deadline(struct call *c)
{
    for (uint64_t now_ms = c->began_ms; now_ms < c->deadline_ms; now_ms = clock_mono_ms(clock_system())) {
        bool again = false;
        enum err e = call_try(c, c->deadline_ms - now_ms, &again);
        const bool insists = call_insists(c);
        if (e == ERR_MOVED) {
            if (!call_follow(c, &again)) {
                return ERR_UNAVAILABLE;
            }
            e = ERR_UNAVAILABLE; /* what the caller hears if there is no time for the other shard */
        }
        if (!insists && (!is_temporary(c, e) || (c->req->once && !again))) {
            call_count_failure(c, call_is_unanswered(c));
            return e;
        }
        if (!insists && call_is_hopeless(c, e, again)) {
            return ERR_UNAVAILABLE;
        }
        rpc_reply_fini(&c->attempt.call.reply);
        const uint64_t pause_ms = again ? 0 : backoff_ms(c, e);
        if (clock_mono_ms(clock_system()) + pause_ms >= c->deadline_ms) {
            return call_expire(c, e);
        }
        metric_add(&metric_retries, !c->req->once);
        if (pause_ms > 0) {
            backend_pause(pause_ms);
        }
    }
    return call_expire(c, ERR_TIMEOUT);
}

static enum err call_run(struct call *c)
{
    c->began_ms = clock_mono_ms(clock_system());
    c->deadline_ms = c->began_ms + c->timeout_ms;
    return call_until_deadline(c);
}

/* --- features --- */

static enum err gateway_map(struct backend *b, void *caller, struct arena *arena, const Pb__ReadMapResult **out)
{
    Pb__MapSince nothing = PB__MAP_SINCE__INIT;
    Pb__ReadMap message = PB__READ_MAP__INIT;
    const Pb__ReadMapResult *map = NULL;
    const struct backend_request req = {.call = rpc_map(&message, &map), .caller = caller};
    SCOPED_REPLY(reply);
    message.since = &nothing; /* an older node sends the whole map */
    TRY(backend_call_as(b, &req, NULL, arena, &reply));
    const uint32_t level = u32_max(map->cluster == NULL ? 0 : map->cluster->level, LEVEL_FIRST);
    if (level > backend_level(b)) {
        __atomic_store_n(&b->gateway.level, (uint8_t)u32_min(level, UINT8_MAX), __ATOMIC_RELAXED);
    }
    if (map->wall_ms != 0) {
        const int64_t ahead_ms = (int64_t)(clock_wall_ms(clock_system()) - map->wall_ms) + map->clock_ms;
        __atomic_store_n(&b->gateway.clock_ahead_ms, ahead_ms, __ATOMIC_RELAXED);
    }
    *out = map;
    return OK;
}

enum err backend_gateway_refresh(struct backend *b, void *caller)
{
    const Pb__ReadMapResult *map;
    SCOPED_ARENA(arena, MAP_ARENA_BYTES);
    return gateway_map(b, caller, &arena, &map);
}

enum err backend_gateway_bypass(struct backend *b, const struct rpc_tls *tls)
{
    const Pb__ReadMapResult *map;
    SCOPED_ARENA(arena, MAP_ARENA_BYTES);
    TRY(gateway_map(b, NULL, &arena, &map));
    return gateway_link_bypass(&b->gateway.link, map->node, tls);
}

/* A new cluster leaves its first level within seconds, and a single node rises as soon as it has started. So a script's
 * first commands wait for that. A cluster that waits for an upgrade is not waited for. */
static enum err gateway_await(struct backend *b, enum feature feature, void *caller)
{
    for (unsigned tries = 0; tries < RISE_TRIES; tries++) {
        const Pb__ReadMapResult *map;
        SCOPED_ARENA(arena, MAP_ARENA_BYTES);
        TRY(gateway_map(b, caller, &arena, &map));
        if (backend_has(b, feature)) {
            return OK;
        }
        const bool alone = map->n_nodes <= 1 && (map->changes == NULL || map->changes->members <= 1);
        if (map->level < (uint32_t)feature || (!alone && backend_level(b) > LEVEL_FIRST)) {
            break;
        }
        backend_pause(RISE_PAUSE_MS);
    }
    return ERR_UNSUPPORTED;
}

/* A frontend hears of a new level up to a second late. So if all programs know the feature, the leader decides. */
enum err backend_require(struct backend *b, enum feature feature, void *caller)
{
    if (feature == FEATURE_NONE || backend_has(b, feature)) {
        return OK;
    }
    if (has_gateway(b)) {
        return gateway_await(b, feature, caller);
    }
    return nodes_know(b->nodes, (uint8_t)feature) ? OK : ERR_UNSUPPORTED;
}

static enum feature feature_of_request(const struct backend_request *req)
{
    const enum feature of_actor = req->actor == NULL ? FEATURE_NONE : FEATURE_SHARES;
    return (enum feature)u32_max(u32_max(req->needs, of_actor), feature_of_method(req->call.method));
}

/* --- the call --- */

/* Appends the actor, if there is one, and the message. */
static enum err meta_append(const struct call *c, struct buf *out)
{
    struct slice message;
    SCOPED_ARENA(scratch, RPC_RECV_BYTES_MAX); /* a command may make millions of calls with one arena */
    if (c->actor != NULL) {
        TRY(actor_pack(c->actor, out));
    }
    TRY(backend_request_pack(c->req->call.request, &scratch, &message));
    return buf_append_slice(out, message);
}

static enum err call_nodes(struct call *c, struct arena *arena)
{
    SCOPED_BUF(meta, RPC_FRAME_BYTES_MAX);
    TRY(backend_require(c->backend, feature_of_request(c->req), NULL));
    if (c->actor == NULL) {
        TRY(backend_request_pack(c->req->call.request, arena, &c->attempt.call.meta));
    } else {
        TRY(meta_append(c, &meta));
        c->attempt.call.meta = buf_slice(&meta);
    }
    return call_run(c);
}

/* A shard's leader may hear of the level a moment after the gateway. The id stays the same then too: the leader before
 * the one that refuses may have made the write, and its answer was lost. */
static enum err call_gateway(struct call *c)
{
    const enum feature feature = feature_of_request(c->req);
    SCOPED_BUF(meta, RPC_FRAME_BYTES_MAX);
    enum err e = backend_require(c->backend, feature, c->req->caller);
    c->out_of_time = is_temporary(c, e);
    TRY(e);
    if (c->backend->gateway.hooks != NULL) {
        TRY(c->backend->gateway.hooks->before(caller_of(c), c->req, &meta));
    }
    TRY(meta_append(c, &meta));
    c->attempt.call.meta = buf_slice(&meta);
    c->attempt.call.head.forward = true;
    for (unsigned tries = 1;; tries++) {
        e = call_run(c);
        if (e != ERR_UNSUPPORTED || feature == FEATURE_NONE || !method_info(c->req->call.method)->write ||
            tries == RISE_TRIES) {
            return e;
        }
        rpc_reply_fini(&c->attempt.call.reply);
        backend_pause(RISE_PAUSE_MS);
    }
}

enum err backend_call_as(struct backend *b, const struct backend_request *req, const Pb__Actor *actor,
                         struct arena *arena, struct backend_reply *out)
{
    const uint64_t began_us = clock_perf_us();
    struct call c = {.backend = b,
                     .req = req,
                     .actor = actor,
                     .attempt = {.route = {.shard = req->shard}, .nodes = b->nodes, .call.attach = req->attach},
                     .timeout_ms = req->timeout_ms == 0 ? b->cfg.timeout_ms : req->timeout_ms};
    c.attempt.call.head =
        (struct rpc_head){.method = (uint16_t)req->call.method,
                          .for_append = req->for_append,
                          .shard = req->shard,
                          .account = req->account,
                          .request_id = req->request_id != NULL ? *req->request_id : rng_u128(rng_system()),
                          .issue_ms = has_gateway(b) ? clock_wall_ms(clock_system()) : backend_wall_ms(b)};
    memset(out, 0, sizeof(*out));
    metric_add(&metric_calls, !req->once);
    enum err e = has_gateway(b) ? call_gateway(&c) : call_nodes(&c, arena);
    e = backend_reply_take(&c.attempt.call, e, arena, req->call.out_reply, out);
    if (b->gateway.hooks != NULL) {
        b->gateway.hooks->after(caller_of(&c), req, out, e, c.out_of_time);
    } else if (!req->once) {
        if (method_info(req->call.method)->write) {
            fault_pass(FAULT_ANSWER_BEFORE);
        }
        metric_observe_us(&metric_latency, clock_perf_us() - began_us);
    }
    return e;
}

enum err backend_query(struct backend *b, struct shard_id shard, struct method_call call, struct arena *arena)
{
    const struct backend_request req = {.shard = shard, .call = call, .timeout_ms = ONCE_TIMEOUT_MS, .once = true};
    SCOPED_REPLY(reply);
    return backend_call_as(b, &req, NULL, arena, &reply);
}
