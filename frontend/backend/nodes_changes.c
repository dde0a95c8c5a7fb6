/* The map as changes (proto/schema/map.proto): what a node is asked for, and what its answer says. Refresh thread.
 *
 * The tables have one version on all nodes. Leaders and states are numbered by each node, and the first answer of a
 * node has all of them. That is why a few nodes stay the sources for a while (nodes_refresh.c). */
#include "frontend/backend/backend_internal.h"
#include "frontend/backend/nodes_internal.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/schema/placement.pb-c.h"

#define FETCH_TIMEOUT_MS 900 /* then another node is asked for the tables */
#define ROW_ARENA_BYTES (256 * 1024)

struct slice nodes_changes_request(struct nodes *m, struct node *n, uint64_t now_ms, uint8_t out[NODES_REQUEST_BYTES])
{
    Pb__TablesAsk tables = tables_fetch_ask(&m->fetch, &m->tables);
    Pb__MapSince since = PB__MAP_SINCE__INIT;
    Pb__ReadMap req = PB__READ_MAP__INIT;
    req.since = &since;
    if (n->asked_changes) {
        since.run = n->run;
        since.seq = n->seq;
        since.leaders = since.states = since.reports = true;
    }
    if (n->asked_changes && (m->fetcher == NULL || now_ms - m->fetcher->sent_ms >= FETCH_TIMEOUT_MS)) {
        m->fetcher = n;
        since.tables = &tables;
    }
    return slice_make(out, pb__read_map__pack(&req, out));
}

/* --- the tables --- */

static void node_row_take(struct nodes *m, const struct tables_row *r)
{
    SCOPED_ARENA(arena, ROW_ARENA_BYTES);
    ProtobufCAllocator alloc = backend_allocator(&arena);
    Pb__NodeRow gone = PB__NODE_ROW__INIT;
    gone.node = r->id;
    gone.removed = true;
    const Pb__NodeRow *row = r->gone ? &gone : pb__node_row__unpack(&alloc, r->value.n, r->value.p);
    if (row == NULL) {
        m->rows_again = true;
    } else {
        nodes_row_absorb(m, row, true);
    }
}

static void replicas_add(struct shard_route *route, uint32_t *io_n, const uint64_t *ids, size_t n)
{
    for (size_t i = 0; i < n && *io_n < NODES_REPLICAS_MAX; i++) {
        __atomic_store_n(&route->replicas[(*io_n)++], (uint32_t)u64_min(ids[i], UINT32_MAX), __ATOMIC_RELAXED);
    }
}

/* Calls only prefer these nodes, so a list that is half old does no harm. */
static void plan_take(struct nodes *m, const struct tables_row *r)
{
    SCOPED_ARENA(arena, ROW_ARENA_BYTES);
    ProtobufCAllocator alloc = backend_allocator(&arena);
    const Pb__ShardPlan *plan = r->gone ? NULL : pb__shard_plan__unpack(&alloc, r->value.n, r->value.p);
    struct shard_route *route = &m->routes[r->id];
    uint32_t n = 0;
    if (plan != NULL) {
        replicas_add(route, &n, plan->nodes, plan->n_nodes);
        replicas_add(route, &n, plan->standbys, plan->n_standbys);
    }
    __atomic_store_n(&route->n_replicas, n, __ATOMIC_RELAXED);
}

static void rows_take(struct nodes *m, uint64_t since)
{
    for (const struct tables_row *r = m->tables.rows; r < m->tables.rows + m->tables.n; r++) {
        if (r->seq > since && r->kind == PB__TABLE_KIND__TABLE_NODE) {
            node_row_take(m, r);
        } else if (r->seq > since && r->kind == PB__TABLE_KIND__TABLE_PLAN && r->id <= SHARDS_MAX) {
            plan_take(m, r);
        }
    }
    nodes_rows_absorbed(m);
}

/* True: further pages wait. After an error the fetch begins anew with the next answer. */
static bool tables_take(struct nodes *m, const Pb__MapChanges *changes)
{
    enum tables_step step;
    uint64_t since = m->tables.version;
    if (!tables_compare(&m->tables, changes->tables_version, changes->tables_digest) && !m->fetch.begun) {
        return false;
    }
    if (tables_fetch_take(&m->fetch, &m->tables, changes, &step) != OK) {
        return false;
    }
    if (step == TABLES_READY) {
        enum err e = tables_advance(&m->tables, &m->fetch.draft, changes->tables_version);
        tables_fetch_fini(&m->fetch);
        if (e == OK) {
            rows_take(m, since);
        }
    }
    return step == TABLES_MORE;
}

void nodes_changes_retry(struct nodes *m)
{
    const struct tables *t = &m->tables;
    bool all = m->rows_again;
    bool any = false;
    m->rows_again = false;
    for (size_t i = tables_seek(t, PB__TABLE_KIND__TABLE_NODE, 0);
         all && i < t->n && t->rows[i].kind == PB__TABLE_KIND__TABLE_NODE; i++) {
        node_row_take(m, &t->rows[i]);
        any = true;
    }
    for (const struct node *n = m->nodes; n < m->nodes + m->n_slots; n++) {
        bool lost = node_state(n) == NODE_LIVE && n->listed && n->ip.text[0] != '\0' && !node_works(n);
        const struct tables_row *r = lost ? tables_find(t, PB__TABLE_KIND__TABLE_NODE, n->id) : NULL;
        if (r != NULL) {
            node_row_take(m, r);
            any = true;
        }
    }
    if (any) {
        nodes_rows_absorbed(m);
    }
}

/* --- an answer --- */

static void leaders_take(struct nodes *m, const Pb__MapChanges *c)
{
    for (size_t i = 0; i < size_min(c->n_shards, size_min(c->n_leaders, c->n_terms)); i++) {
        nodes_leader_absorb(m, c->shards[i], c->terms[i], c->leaders[i]);
    }
}

void nodes_changes_absorb(struct nodes *m, struct node *n, const Pb__ReadMapResult *map)
{
    const Pb__MapChanges *c = map->changes;
    if (!n->asked_changes) {
        return;
    }
    n->run = c->run;
    n->seq = c->seq;
    bool pages = m->fetcher == n && tables_take(m, c);
    n->more = c->more || pages;
    nodes_states_absorb(m, map);
    leaders_take(m, c);
    nodes_shards_grow(m, (uint64_t)map->shards + 1);
}
