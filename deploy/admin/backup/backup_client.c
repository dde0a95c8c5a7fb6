#include "deploy/admin/backup/backup_client.h"

#include <stdlib.h>
#include <time.h>

#include "deploy/admin/verbs/parallel.h"
#include "deploy/config/connections/cluster_tls.h"
#include "deploy/config/files_limit.h"
#include "frontend/backend/gateway.h"
#include "frontend/backend/gateways.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/schema/placement.pb-c.h"

#define TIMEOUT_MS 300000      /* for a node, and for the turn of a copy */
#define SHORT_TIMEOUT_MS 20000 /* for a full node to trim its logs */
#define IMPATIENT_MS 10000     /* After this time, an impatient client tries each call only once. */
#define IMPATIENT_CALL_MS 5000
#define LAST_TRY_CALL_MS 2000
#define MOVES_POLL_MS 5000
#define MOVES_MS (24 * 3600 * 1000) /* for replicas to leave a full node */
#define RETRY_MS 200
#define PAUSE_MS 250
#define THREADS_A_LEADER 3
#define THREADS_MAX 64
/* A leader forgets a copy after 10 s, so under a rate each thread must get its batch well before. */
#define THREAD_BYTES_PER_S_MIN (128 * 1024)
#define WHY_BYTES_MAX 8192

static void pause_us(uint64_t us)
{
    struct timespec ts = {.tv_sec = (time_t)(us / 1000000), .tv_nsec = (long)(us % 1000000) * 1000};
    nanosleep(&ts, NULL);
}

static void connection_pause(const struct backup_connection *connection)
{
    (void)connection;
    pause_us(PAUSE_MS * 1000);
}

/* --- calls --- */

static uint64_t timeout_ms(enum method method, enum err e)
{
    if (method == METHOD_BACKUP_FOLLOWER_LOG) { /* The caller tries another follower. */
        return 0;
    }
    if (backup_call_may_recover(e) || e == ERR_NOMEM) {
        return TIMEOUT_MS;
    }
    if (method == METHOD_RESTORE && e == ERR_FULL) {
        return SHORT_TIMEOUT_MS;
    }
    return 0;
}

void backup_client_cancel(struct backup_client *l)
{
    __atomic_store_n(&l->shared->failed, ERR_SHUTDOWN, __ATOMIC_RELAXED);
}

bool backup_client_is_cancelled(const struct backup_client *l)
{
    return __atomic_load_n(&l->shared->failed, __ATOMIC_RELAXED) != OK ||
           (l->verb.gateways != NULL && gateways_cancelled(l->verb.gateways));
}

void backup_client_impatient_set(struct backup_client *l, bool is_impatient)
{
    l->shared->is_impatient = is_impatient;
    l->shared->first_failure_ms = 0;
}

/* All shards share the waiting time, so that an increment is not delayed once for each shard that is down. */
static bool retries_are_over(const struct backup_client *l, struct shard_id shard)
{
    const uint64_t first_ms = __atomic_load_n(&l->shared->first_failure_ms, __ATOMIC_RELAXED);
    return shard.v != 0 && first_ms != 0 && clock_mono_ms(clock_system()) >= first_ms + IMPATIENT_MS;
}

/* 0 selects the default. */
static uint32_t attempt_ms(const struct backup_client *l, struct shard_id shard)
{
    if (!l->shared->is_impatient || shard.v == 0) {
        return 0;
    }
    return retries_are_over(l, shard) ? LAST_TRY_CALL_MS : IMPATIENT_CALL_MS;
}

/* Pauses, if the call is to be repeated. */
static bool asks_again(const struct backup_client *l, struct shard_id shard, enum method method, enum err e,
                       uint64_t began_ms)
{
    uint64_t none = 0;
    if (clock_mono_ms(clock_system()) >= began_ms + timeout_ms(method, e) || backup_client_is_cancelled(l)) {
        return false;
    }
    if (l->shared->is_impatient && shard.v != 0) {
        (void)__atomic_compare_exchange_n(&l->shared->first_failure_ms, &none, began_ms, false, __ATOMIC_RELAXED,
                                          __ATOMIC_RELAXED);
    }
    if (retries_are_over(l, shard)) {
        return false;
    }
    pause_us(RETRY_MS * 1000);
    return true;
}

/* A restore that finds a node full waits while replicas move, since they may be leaving that node. */
struct space_wait {
    uint64_t began_ms;
    uint64_t asked_ms; /* the planner */
    bool told;
};

static bool moves_go_on(struct backup_client *l, struct shard_id shard, struct space_wait *w)
{
    const uint64_t now_ms = clock_mono_ms(clock_system());
    const Pb__ReadBalance req = PB__READ_BALANCE__INIT;
    const Pb__ReadBalanceResult *reply = NULL;
    const struct verb_exchange x = {.call = rpc_balance(&req, &reply), .once = true};
    if (now_ms < w->asked_ms + MOVES_POLL_MS || now_ms > w->began_ms + MOVES_MS) {
        return false;
    }
    w->asked_ms = now_ms;
    if (verb_exchange(&l->verb, &x) != OK || !reply->busy) {
        return false;
    }
    if (!w->told && now_ms >= w->began_ms + SHORT_TIMEOUT_MS) {
        w->told = true;
        verb_warn(&l->verb,
                  "shard %u is waiting for free space on the nodes' disks while replicas are moved between nodes (see "
                  "`pillarbox ctl balance status`)",
                  shard.v);
    }
    return true;
}

uint64_t backup_client_rate_add(struct backup_client *l, uint64_t bytes)
{
    struct backup_client_shared *s = l->shared;
    const uint64_t all = __atomic_add_fetch(&s->bytes, bytes, __ATOMIC_RELAXED);
    if (s->bytes_per_s == 0) {
        return 0;
    }
    return s->began_us + (uint64_t)((double)all * 1e6 / (double)s->bytes_per_s);
}

static void rate_wait(struct backup_client *l, size_t bytes)
{
    const uint64_t early_us = u64_minus(backup_client_rate_add(l, bytes), clock_perf_us());
    if (early_us > 0) {
        pause_us(early_us);
    }
}

static enum err connection_call(const struct backup_connection *connection, struct shard_id shard,
                                struct method_call call, struct buf *attach)
{
    struct backup_client *l = connection->ctx;
    const enum method method = call.method;
    uint64_t began_ms = clock_mono_ms(clock_system());
    struct space_wait space = {.began_ms = began_ms, .asked_ms = began_ms};
    struct verb_exchange x = {.shard = shard, .call = call, .out_attach = attach, .once = true};
    enum err e;
    copy_keepalive_suspend(l->keepalive);
    if (backup_client_is_cancelled(l)) {
        return ERR_SHUTDOWN;
    }
    do {
        arena_reset(&l->verb.arena);
        if (attach != NULL) {
            buf_reset(attach);
        }
        x.timeout_ms = attempt_ms(l, shard);
        e = verb_exchange(&l->verb, &x);
        if (method == METHOD_RESTORE && e == ERR_FULL && moves_go_on(l, shard, &space)) {
            began_ms = space.asked_ms;
        }
    } while (asks_again(l, shard, method, e, began_ms));
    if (attach != NULL) {
        rate_wait(l, attach->len);
    }
    TRY(e);
    if (method != METHOD_BACKUP_ROWS || ((const Pb__ReadBackupRowsResult *)method_reply_of(call))->last) {
        return OK;
    }
    return copy_keepalive_resume(&l->keepalive, &l->verb, shard,
                                 (const Pb__ReadBackupRows *)(const void *)call.request);
}

enum err backup_client_map(struct backup_client *l, const Pb__ReadMapResult **out)
{
    const uint64_t began_ms = clock_mono_ms(clock_system());
    enum err e;
    do {
        arena_reset(&l->verb.arena);
        e = verb_map(&l->verb, out);
    } while (asks_again(l, (struct shard_id){0}, METHOD_MAP, e, began_ms));
    return e;
}

static enum err connection_shards(const struct backup_connection *connection, uint32_t *out)
{
    const Pb__ReadMapResult *map;
    TRY(backup_client_map(connection->ctx, &map));
    if (map->shards > SHARDS_MAX) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    *out = map->shards;
    return OK;
}

static void connection_leaders(const struct backup_connection *connection, uint32_t shards, uint64_t *out)
{
    struct backup_client *l = connection->ctx;
    const Pb__ReadMapResult *map;
    arena_reset(&l->verb.arena);
    if (verb_map(&l->verb, &map) == OK && map->n_leaders > 0) {
        memcpy(out, map->leaders, size_min((size_t)shards + 1, map->n_leaders) * sizeof(*out));
    }
}

/* --- several shards at a time --- */

struct turn {
    uint64_t key; /* its leader; then its rank among that leader's shards */
    uint32_t shard;
};

struct tasks {
    const struct backup_client *parent;
    backup_task task;
    void *user;
    struct buf *why; /* only the first task that fails writes to it */
};

struct round {
    struct turn *turns;
    backup_step step;
    void *user;
};

static void round_fini(struct round *r)
{
    mem_free(r->turns);
}

static int turn_compare(const void *a, const void *b)
{
    const struct turn *x = a;
    const struct turn *y = b;
    if (x->key != y->key) {
        return (x->key > y->key) - (x->key < y->key);
    }
    return (x->shard > y->shard) - (x->shard < y->shard);
}

/* Every leader's first shard, then every leader's second, and so on. Returns the number of leaders. */
static uint32_t turns_order(const Pb__ReadMapResult *map, uint32_t first, struct turn *turns, size_t n)
{
    uint32_t count = 0;
    uint64_t leader = 0;
    uint64_t rank = 0;
    for (uint32_t i = 0; i < n; i++) {
        turns[i] = (struct turn){first + i < map->n_leaders ? map->leaders[first + i] : 0, first + i};
    }
    qsort(turns, n, sizeof(*turns), turn_compare);
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || turns[i].key != leader) {
            leader = turns[i].key;
            rank = 0;
            count++;
        }
        turns[i].key = rank++;
    }
    qsort(turns, n, sizeof(*turns), turn_compare);
    return count;
}

static enum err task_run(struct verb *v, size_t i, void *user)
{
    struct tasks *all = user;
    struct backup_client l = {.connection = all->parent->connection, .verb = *v, .shared = all->parent->shared};
    enum err none = OK;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    l.connection.ctx = &l;
    arena_init(&l.verb.arena, v->arena.limit_bytes);
    enum err e = all->task(&l.connection, i, all->user, &why);
    copy_keepalive_free(l.keepalive);
    arena_fini(&l.verb.arena);
    if (e != OK &&
        __atomic_compare_exchange_n(&l.shared->failed, &none, e, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {
        (void)!buf_append_slice(all->why, buf_slice(&why)); /* a courtesy */
    }
    return e;
}

static enum err connection_parallel(const struct backup_connection *connection, uint32_t threads, size_t n,
                                    backup_task task, void *user, struct buf *why)
{
    struct backup_client *l = connection->ctx;
    struct backup_client_shared *s = l->shared;
    struct tasks all = {.parent = l, .task = task, .user = user, .why = why};
    if (s->bytes_per_s > 0) {
        threads = (uint32_t)u64_min(threads, s->bytes_per_s / THREAD_BYTES_PER_S_MIN + 1);
    }
    enum err e = verb_parallel(&l->verb, threads, n, task_run, &all);
    enum err failed = __atomic_exchange_n(&s->failed, OK, __ATOMIC_RELAXED);
    TRY(failed);
    return e;
}

static enum err turn_run(const struct backup_connection *l, size_t i, void *user, struct buf *why)
{
    const struct round *r = user;
    return r->step(l, (struct shard_id){r->turns[i].shard}, r->user, why);
}

static enum err connection_each(const struct backup_connection *connection, uint32_t first, uint32_t last,
                                backup_step step, void *user, struct buf *why)
{
    struct backup_client *l = connection->ctx;
    const Pb__ReadMapResult *map = &(Pb__ReadMapResult){.n_leaders = 0};
    const size_t n = (size_t)last + 1 - first;
    SCOPED(round_fini) struct round r = {.turns = mem_calloc(n + 1, sizeof(struct turn)), .step = step, .user = user};
    TRY_ALLOC(r.turns);
    (void)!verb_map(&l->verb, &map); /* without it the order is only less good */
    const uint32_t threads = u32_min(THREADS_A_LEADER * turns_order(map, first, r.turns, n), l->shared->threads_max);
    return connection_parallel(connection, threads, n, turn_run, &r, why);
}

/* --- life --- */

/* A command that was given a data directory calls other nodes with the certificate of the node that runs there, if it
 * may read that. */
static const struct rpc_tls *tls_find(struct backup_client *l)
{
    const struct verb_caller *caller = l->verb.caller;
    SCOPED(config_fini) struct config cfg = {0};
    SCOPED_BUF(quiet, WHY_BYTES_MAX);
    if (!caller->config_is_remote && caller->config(&l->verb, &cfg, &quiet) == OK &&
        cluster_tls_open(&cfg, CLUSTER_SIDE_FRONTEND, &l->own.tls, &quiet) == OK) {
        return l->own.tls;
    }
    return l->verb.tls;
}

static enum err leaders_connect(struct backup_client *l)
{
    const Pb__ReadMapResult *map;
    size_t addresses = 0;
    TRY(verb_map(&l->verb, &map));
    for (size_t i = 0; i < map->n_nodes; i++) {
        addresses += !map->nodes[i]->removed && map->nodes[i]->rpc[0] != '\0';
    }
    if (addresses <= 1) {
        return OK;
    }
    l->own.has_several_nodes = true;
    (void)files_limit_raise(); /* for a connection to each node */
    return backend_gateway_bypass(l->verb.backend, tls_find(l));
}

static enum err client_init(struct backup_client *l, struct verb *v, uint64_t bytes_per_s)
{
    uint32_t shards;
    TRY(verb_shards(v, &shards)); /* the copies of v then need not ask for them */
    *l = (struct backup_client){
        .connection = {.ctx = l,
                       .call = connection_call,
                       .each = connection_each,
                       .shards = connection_shards,
                       .pause = connection_pause,
                       .leaders = connection_leaders,
                       .parallel = connection_parallel,
                       .local_transfers = &l->own.local_transfers},
        .verb = *v,
        .shared = &l->own,
        .own = {.bytes_per_s = bytes_per_s, .threads_max = THREADS_MAX, .began_us = clock_perf_us()}};
    arena_init(&l->verb.arena, v->arena.limit_bytes);
    l->verb.backend = NULL;
    return OK;
}

enum err backup_client_open(struct backup_client *l, struct verb *v, uint64_t bytes_per_s)
{
    TRY(client_init(l, v, bytes_per_s));
    return leaders_connect(l);
}

enum err backup_client_open_on_node(struct backup_client *l, struct verb *v)
{
    return client_init(l, v, 0);
}

void backup_client_close(struct backup_client *l)
{
    if (l->shared == NULL) {
        return;
    }
    copy_keepalive_free(l->keepalive);
    if (l->verb.backend != NULL) {
        backend_close(l->verb.backend);
    }
    rpc_tls_close(l->own.tls);
    arena_fini(&l->verb.arena);
}
