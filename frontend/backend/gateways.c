#include "frontend/backend/gateways.h"

#include <poll.h>

#include "frontend/backend/backend_internal.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define INFLIGHT_MAX 1024
#define PROBE_MS 2000
#define ROUND_MS 1000
#define OUTAGE_ROUND_MS 100
#define OUTAGE_LOG_MS 5000
#define CONNECT_POLL_MS 5
#define ARENA_BYTES (8 * 1024 * 1024)

struct gateways {
    struct arena urls;
    struct rpc_client *clients[GATEWAYS_MAX];
    size_t n;
    struct job job;

    /* Atomic; the job writes them. */
    size_t chosen;
    uint64_t outage_since_ms; /* 0: there is none */
    bool answer;
    uint8_t level;
    int64_t clock_ahead_ms;
};

/* --- choosing a node --- */

/* ERR_NOT_LEADER: the node answers, but knows no leader of the directory. */
static enum err map_take(struct gateways *g, const Pb__ReadMapResult *map)
{
    if (map->n_leaders == 0 || map->leaders[0] == 0) {
        return ERR_NOT_LEADER;
    }
    if (map->cluster != NULL) {
        __atomic_store_n(&g->level, (uint8_t)u32_min(map->cluster->level, UINT8_MAX), __ATOMIC_RELAXED);
    }
    if (map->wall_ms != 0) {
        const int64_t ahead_ms = (int64_t)(clock_wall_ms(clock_system()) - map->wall_ms) + map->clock_ms;
        __atomic_store_n(&g->clock_ahead_ms, ahead_ms, __ATOMIC_RELAXED);
    }
    return OK;
}

static enum err gateway_probe(struct gateways *g, struct rpc_client *client)
{
    Pb__MapSince nothing = PB__MAP_SINCE__INIT;
    Pb__ReadMap message = PB__READ_MAP__INIT;
    struct rpc_call call = {.head = {.method = METHOD_MAP,
                                     .request_id = rng_u128(rng_system()),
                                     .issue_ms = clock_wall_ms(clock_system()),
                                     .budget_ms = PROBE_MS},
                            .timeout_ms = PROBE_MS};
    SCOPED_ARENA(arena, ARENA_BYTES);
    SCOPED_REPLY(reply);
    const Pb__ReadMapResult *map;
    if (!rpc_client_connected(client)) {
        return ERR_UNAVAILABLE;
    }
    message.since = &nothing;
    TRY(backend_request_pack(&message.base, &arena, &call.meta));
    TRY(rpc_client_call(client, &call));
    TRY(backend_reply_take(&call, ERR_RECEIVED(call.reply.head.status), &arena, rpc_map(&message, &map).out_reply,
                           &reply));
    return map_take(g, map);
}

/* Returns the pause before the next round. If no node knows a leader, it chooses the first that answers. */
static uint64_t gateway_choose(struct gateways *g)
{
    const size_t first = g->chosen;
    bool answer = false;
    for (size_t i = 0; i < g->n && !job_stopping(&g->job); i++) {
        const size_t next = (first + i) % g->n;
        const enum err e = gateway_probe(g, g->clients[next]);
        if (e == OK || (e == ERR_NOT_LEADER && !answer)) {
            answer = true;
            __atomic_store_n(&g->chosen, next, __ATOMIC_RELAXED);
            __atomic_store_n(&g->answer, true, __ATOMIC_RELAXED);
        }
        if (e == OK) {
            __atomic_store_n(&g->outage_since_ms, 0, __ATOMIC_RELAXED);
            return ROUND_MS;
        }
    }
    __atomic_store_n(&g->answer, answer, __ATOMIC_RELAXED);
    if (g->outage_since_ms == 0) {
        __atomic_store_n(&g->outage_since_ms, clock_mono_ms(clock_system()), __ATOMIC_RELAXED);
    }
    return OUTAGE_ROUND_MS;
}

static void gateways_watch(void *arg)
{
    struct gateways *g = arg;
    uint64_t pause_ms;
    bool logged = false;
    do {
        pause_ms = gateway_choose(g);
        const bool lost = gateways_outage_ms(g) > OUTAGE_LOG_MS;
        if (lost && !logged) {
            log_warn("backend.gateways_lost",
                     "no storage node is available: each one either does not answer or knows no Raft leader");
        } else if (logged && !lost) {
            log_info("backend.gateways_back", "storage is reachable again");
        }
        logged = lost;
    } while (job_sleep(&g->job, pause_ms) == OK);
}

enum err gateways_take(struct gateways *g, uint64_t until_ms, struct rpc_client **out)
{
    while (!job_stopping(&g->job)) {
        const size_t chosen = __atomic_load_n(&g->chosen, __ATOMIC_RELAXED);
        for (size_t i = 0; i < g->n; i++) {
            struct rpc_client *client = g->clients[(chosen + i) % g->n];
            if (rpc_client_connected(client)) {
                *out = client;
                return OK;
            }
        }
        if (clock_mono_ms(clock_system()) >= until_ms) {
            return ERR_UNAVAILABLE;
        }
        (void)poll(NULL, 0, CONNECT_POLL_MS);
    }
    return ERR_SHUTDOWN;
}

size_t gateways_connected(const struct gateways *g, struct rpc_client *out[GATEWAYS_MAX])
{
    size_t n = 0;
    for (size_t i = 0; i < g->n; i++) {
        if (rpc_client_connected(g->clients[i])) {
            out[n++] = g->clients[i];
        }
    }
    return n;
}

uint64_t gateways_outage_ms(const struct gateways *g)
{
    const uint64_t since_ms = __atomic_load_n(&g->outage_since_ms, __ATOMIC_RELAXED);
    if (since_ms == 0) {
        return 0;
    }
    return u64_minus(clock_mono_ms(clock_system()), since_ms) + 1;
}

bool gateways_answer(const struct gateways *g)
{
    return __atomic_load_n(&g->answer, __ATOMIC_RELAXED);
}

uint8_t gateways_level(const struct gateways *g)
{
    return __atomic_load_n(&g->level, __ATOMIC_RELAXED);
}

int64_t gateways_clock_ahead_ms(const struct gateways *g)
{
    return __atomic_load_n(&g->clock_ahead_ms, __ATOMIC_RELAXED);
}

/* --- life --- */

static enum err gateways_start(struct gateways *g, struct slice urls, const struct rpc_tls *tls, struct buf *why)
{
    while (urls.n > 0 && g->n < GATEWAYS_MAX) {
        const struct rpc_client_config cfg = {
            .url = arena_slice_str(&g->urls, piece_take(&urls, ',')), .inflight_max = INFLIGHT_MAX, .tls = tls};
        TRY_ALLOC(cfg.url);
        TRY(rpc_client_open(&cfg, &g->clients[g->n], why));
        g->n++;
    }
    if (g->n == 0) {
        return EXPLAIN(why, ERR_INVAL, "no storage node is configured");
    }
    g->outage_since_ms = clock_mono_ms(clock_system());
    return job_start(&g->job, "pb-gateways", gateways_watch, g);
}

enum err gateways_open(const char *urls, const struct rpc_tls *tls, struct gateways **out, struct buf *why)
{
    struct gateways *g = mem_zalloc(sizeof(*g));
    TRY_ALLOC(g);
    arena_init(&g->urls, ARENA_BYTES);
    enum err e = gateways_start(g, slice_str(urls), tls, why);
    if (e != OK) {
        gateways_close(g);
        return e;
    }
    *out = g;
    return OK;
}

void gateways_cancel(struct gateways *g)
{
    job_cancel(&g->job);
}

bool gateways_cancelled(const struct gateways *g)
{
    return job_stopping(&g->job);
}

void gateways_close(struct gateways *g)
{
    if (g == NULL) {
        return;
    }
    job_stop(&g->job);
    for (size_t i = 0; i < g->n; i++) {
        rpc_client_close(g->clients[i]);
    }
    arena_fini(&g->urls);
    mem_free(g);
}
