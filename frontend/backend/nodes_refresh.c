/* The thread that asks the nodes for the map and watches whether they answer.
 *
 * Three nodes, chosen by chance, are the sources of the map's changes, and each second the next of them is asked. A
 * source gives way to another node when it fails or knows no leader of the directory, and one does so every minute.
 * The other nodes are only asked who they are: when their link comes up, while their answer is not the expected one,
 * and when a call's answer is late. An older node has only the whole map, and is asked for it every second. */
#include "frontend/backend/nodes_internal.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/rpc/method.h"

#define REFRESH_MS 1000
#define POKE_MS 50
#define TICK_MS 250
#define CIRCUIT_MS 2000
#define PROBE_MS 30000
#define SOURCES 3
#define SOURCE_MS 60000
#define ARENA_BYTES (8 * 1024 * 1024)

METRIC_COUNTER(metric_circuits, "pillarbox_circuit_opens_total",
               "Number of times that a connected storage node stopped responding.");

static void probe_done(struct rpc_call *c)
{
    struct node *n = c->user;
    struct nodes *m = n->map;
    __atomic_store_n(&n->probed, true, __ATOMIC_RELEASE);
    job_wake(&m->job);
}

static void probe_end(struct node *n)
{
    n->probing = false;
    if (n->map->fetcher == n) {
        n->map->fetcher = NULL;
    }
}

static bool may_probe(const struct node *n)
{
    return node_state(n) == NODE_LIVE && !n->probing && n->connection != 0;
}

/* Asks for changes, or only who is there. Until the first map has come, everybody is asked for it. */
static void probe_send(struct node *n, bool changes, uint64_t now)
{
    uint8_t meta[NODES_REQUEST_BYTES];
    if (!may_probe(n)) {
        return;
    }
    n->asked_changes = changes || n->source || n->map->n_shards == 0;
    n->probe = (struct rpc_call){.head = {.method = METHOD_MAP,
                                          .request_id = rng_u128(rng_system()),
                                          .issue_ms = clock_wall_ms(clock_system()),
                                          .budget_ms = PROBE_MS},
                                 .meta = nodes_changes_request(n->map, n, now, meta),
                                 .timeout_ms = PROBE_MS,
                                 .done = probe_done,
                                 .user = n};
    n->probing = true;
    n->more = false;
    n->probe_connection = n->connection;
    __atomic_store_n(&n->probed, false, __ATOMIC_RELAXED);
    __atomic_store_n(&n->sent_ms, now, __ATOMIC_RELAXED);
    __atomic_store_n(&n->suspected, false, __ATOMIC_RELEASE);
    if (rpc_client_send(n->client, &n->probe) != OK) {
        probe_end(n);
    }
}

static void circuit_close(struct node *n)
{
    if (n->circuit) {
        __atomic_store_n(&n->circuit, false, __ATOMIC_RELEASE);
        if (!n->map->cfg.of_gateway) {
            log_info("frontend.circuit", "a storage node is responding again", LOG_U64("node", n->id),
                     LOG_STR("rpc", n->rpc));
        }
    }
}

static void circuit_check(struct node *n, uint64_t now)
{
    if (n->probing && !n->circuit && now - n->sent_ms >= CIRCUIT_MS) {
        __atomic_store_n(&n->circuit, true, __ATOMIC_RELEASE);
        metric_inc(&metric_circuits);
        if (!n->map->cfg.of_gateway) {
            log_warn("frontend.circuit", "a storage node is not responding", LOG_U64("node", n->id),
                     LOG_STR("rpc", n->rpc));
        }
    }
}

/* --- sources --- */

static void source_drop(struct node *n)
{
    n->source = false;
    __atomic_store_n(&n->knows_leader, false, __ATOMIC_RELEASE);
}

static bool may_be_source(const struct node *n)
{
    return node_state(n) == NODE_LIVE && !n->older && n->said.known && node_works(n);
}

/* What the node says of the directory's leader counts as long as it is asked regularly. */
static void source_answered(struct nodes *m, struct node *n)
{
    if (n->knows_leader && !n->said.leader) {
        nodes_poke(m); /* the others may know none either */
    }
    if (!n->older && (!n->said.leader || !n->trusted)) {
        source_drop(n);
        return;
    }
    n->source = !n->older && (n->source || (n->asked_changes && !nodes_ready(m)));
    __atomic_store_n(&n->knows_leader, n->said.leader && n->trusted && (n->older || n->source), __ATOMIC_RELEASE);
}

/* NULL: no further node can be one. */
static struct node *source_draw(struct nodes *m)
{
    struct node *drawn = NULL;
    uint64_t candidates = 0;
    for (struct node *n = m->nodes; n < m->nodes + m->n_slots; n++) {
        if (!n->source && may_be_source(n) && rng_below(rng_system(), ++candidates) == 0) {
            drawn = n;
        }
    }
    return drawn;
}

/* The node that is to be asked for changes now; NULL: none can be. */
static struct node *source_next(struct nodes *m, uint64_t now)
{
    struct node *next = NULL;
    unsigned sources = 0;
    for (unsigned i = 1; i <= m->n_slots; i++) {
        struct node *n = &m->nodes[(m->last_source + i) % m->n_slots];
        sources += n->source;
        next = next == NULL && n->source && !n->probing ? n : next;
    }
    bool renews = now - m->sources_ms >= SOURCE_MS && next != NULL;
    struct node *drawn = sources < SOURCES || renews ? source_draw(m) : NULL;
    if (renews) {
        m->sources_ms = now;
    }
    if (drawn == NULL) {
        m->last_source = next == NULL ? m->last_source : next->slot;
        return next;
    }
    if (sources >= SOURCES) {
        source_drop(next);
    }
    drawn->source = true;
    return drawn;
}

/* --- a turn --- */

/* A late answer does not open the circuit. A cut link is noticed by the calls on it. */
static void probe_finish(struct nodes *m, struct node *n, struct arena *arena, uint64_t now)
{
    if (n->probe.status == OK && n->probe.reply.head.status == OK && n->probe_connection == n->connection) {
        nodes_absorb(m, n, n->probe.reply.meta, arena);
        source_answered(m, n);
    } else if (n->source) {
        source_drop(n);
    }
    if (n->probe.status != ERR_TIMEOUT) {
        circuit_close(n);
    }
    rpc_reply_fini(&n->probe.reply);
    probe_end(n);
    if (n->more) {
        probe_send(n, true, now);
    }
}

static bool probe_answered(const struct node *n)
{
    return n->probing && __atomic_load_n(&n->probed, __ATOMIC_ACQUIRE);
}

/* Another node may be there when the link comes back. */
static void link_check(struct node *n, uint64_t now)
{
    uint64_t connection = rpc_client_connection(n->client);
    if (connection == n->connection) {
        return;
    }
    if (!node_is_inproc(n)) {
        n->said.known = false;
        __atomic_store_n(&n->trusted, false, __ATOMIC_RELEASE);
    }
    __atomic_store_n(&n->connection, connection, __ATOMIC_RELEASE);
    probe_send(n, false, now); /* waiting calls may need this node */
}

static void node_turn(struct nodes *m, struct node *n, uint64_t now, struct arena *arena)
{
    if (node_state(n) == NODE_FREE) {
        return;
    }
    if (probe_answered(n)) {
        probe_finish(m, n, arena, now);
    }
    circuit_check(n, now);
    link_check(n, now);
    if (n->source && !may_be_source(n)) {
        source_drop(n);
        nodes_poke(m);
    }
    if (node_state(n) == NODE_LIVE && n->named != NULL) {
        nodes_ip_rotate(n);
    }
    if (node_state(n) == NODE_RETIRED && __atomic_load_n(&n->users, __ATOMIC_SEQ_CST) == 0) {
        node_close(n);
    }
}

static bool refresh_due(struct nodes *m, uint64_t now)
{
    uint64_t age = now - m->polled_ms;
    if (age >= POKE_MS && __atomic_load_n(&m->poked, __ATOMIC_ACQUIRE)) {
        __atomic_store_n(&m->poked, false, __ATOMIC_RELEASE);
        return true;
    }
    return age >= (nodes_level_due(m) ? POKE_MS : REFRESH_MS);
}

/* Whether something is awaited from the node: an answer, its link, or the end of its last call. */
static bool node_waits(const struct node *n)
{
    uint32_t state = node_state(n);
    return state == NODE_RETIRED || (state == NODE_LIVE && (n->probing || n->connection == 0));
}

/* How long the thread may sleep: until the next request for the map is due, and no longer than it takes to notice that
 * a node has answered, or has not. */
static uint64_t refresh_pause(const struct nodes *m, uint64_t now)
{
    bool hurry = nodes_level_due(m) || __atomic_load_n(&m->poked, __ATOMIC_ACQUIRE);
    uint64_t pause = hurry ? POKE_MS : REFRESH_MS;
    uint64_t next = m->polled_ms + pause;
    for (unsigned i = 0; i < m->n_slots && !hurry; i++) {
        if (node_waits(&m->nodes[i])) {
            pause = TICK_MS;
        }
    }
    if (next > now) {
        return u64_min(next - now, pause);
    }
    return pause;
}

/* The answer of a node of another cluster is awaited once a second, since it may not change for long. */
static bool probe_wanted(const struct nodes *m, const struct node *n, uint64_t now)
{
    if (n->older || !n->said.known || !m->cluster_known || __atomic_load_n(&n->suspected, __ATOMIC_ACQUIRE)) {
        return true;
    }
    return (!n->trusted || n->circuit) && (m->n_shards == 0 || now - n->sent_ms >= REFRESH_MS / 2);
}

static void probes_send(struct nodes *m, uint64_t now)
{
    unsigned soon = __atomic_exchange_n(&m->refresh_soon, 0, __ATOMIC_RELAXED);
    bool wanted = soon != 0 && may_probe(&m->nodes[soon - 1]) && may_be_source(&m->nodes[soon - 1]);
    struct node *source = wanted ? &m->nodes[soon - 1] : source_next(m, now);
    if (source != NULL) {
        probe_send(source, true, now);
    }
    for (struct node *n = m->nodes; n < m->nodes + m->n_slots; n++) {
        if (probe_wanted(m, n, now)) {
            probe_send(n, false, now);
        }
    }
}

static void levels_check(struct nodes *m)
{
    uint8_t lowest = 0;
    for (const struct node *n = m->nodes; n < m->nodes + m->n_slots; n++) {
        if (n->level != 0 && (lowest == 0 || n->level < lowest) && node_state(n) == NODE_LIVE && node_routable(n)) {
            lowest = n->level;
        }
    }
    __atomic_store_n(&m->level_known, lowest, __ATOMIC_RELAXED);
}

/* Returns how long there is nothing to do. */
static uint64_t refresh_turn(struct nodes *m, struct arena *arena)
{
    uint64_t now = clock_mono_ms(clock_system());
    for (unsigned i = 0; i < m->n_slots; i++) {
        node_turn(m, &m->nodes[i], now, arena);
    }
    if (now - m->retried_ms >= REFRESH_MS / 2) {
        m->retried_ms = now;
        nodes_changes_retry(m);
        if (!m->cfg.of_gateway) {
            nodes_unreached_publish(m, now);
        }
    }
    nodes_route_shards(m);
    levels_check(m);
    nodes_choose(m, clock_mono_ms(clock_system()));
    if (refresh_due(m, now)) {
        m->polled_ms = now;
        probes_send(m, now);
    }
    return refresh_pause(m, now);
}

static void refresh_main(void *arg)
{
    struct nodes *m = arg;
    SCOPED_ARENA(arena, ARENA_BYTES);
    while (job_sleep(&m->job, refresh_turn(m, &arena)) == OK) {
    }
}

enum err nodes_refresh_start(struct nodes *m)
{
    return job_start(&m->job, "pb-map", refresh_main, m);
}
