/* The map's slots: one for each url of a node, with its client. */
#include <string.h>

#include "frontend/backend/nodes_internal.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

uint32_t node_state(const struct node *n)
{
    return __atomic_load_n(&n->state, __ATOMIC_SEQ_CST);
}

unsigned nodes_used(const struct nodes *m)
{
    return __atomic_load_n(&m->n_slots, __ATOMIC_ACQUIRE);
}

bool node_routable(const struct node *n)
{
    return __atomic_load_n(&n->listed, __ATOMIC_ACQUIRE) || !__atomic_load_n(&n->map->rows_known, __ATOMIC_ACQUIRE);
}

/* `trusted` is cleared before `connection` changes. */
bool node_trusted(const struct node *n)
{
    uint64_t connection = __atomic_load_n(&n->connection, __ATOMIC_ACQUIRE);
    return __atomic_load_n(&n->trusted, __ATOMIC_ACQUIRE) && connection != 0 &&
           connection == rpc_client_connection(n->client);
}

bool node_works(const struct node *n)
{
    return node_trusted(n) && !__atomic_load_n(&n->circuit, __ATOMIC_ACQUIRE);
}

/* A node may have two slots: that of its name, and that of its IP address. */
static bool slot_is_of(const struct node *n, uint64_t id)
{
    return __atomic_load_n(&n->id, __ATOMIC_ACQUIRE) == id && node_state(n) == NODE_LIVE && node_routable(n) &&
           !__atomic_load_n(&n->covered, __ATOMIC_ACQUIRE);
}

uint32_t nodes_slot_of(const struct nodes *m, uint64_t id)
{
    uint16_t *cached = (uint16_t *)(uintptr_t)&m->slot_by_id[id % NODES_CACHED_IDS];
    uint16_t slot = __atomic_load_n(cached, __ATOMIC_RELAXED);
    if (id == 0) {
        return SLOT_NONE;
    }
    if (slot_is_of(&m->nodes[slot], id)) {
        return slot;
    }
    for (unsigned i = 0; i < nodes_used(m); i++) {
        if (slot_is_of(&m->nodes[i], id)) {
            __atomic_store_n(cached, (uint16_t)i, __ATOMIC_RELAXED);
            return i;
        }
    }
    return SLOT_NONE;
}

bool node_is_inproc(const struct node *n)
{
    return strncmp(n->rpc, "inproc://", 9) == 0;
}

static struct node *slot_free(struct nodes *m)
{
    for (unsigned i = 0; i < NODES_MAX; i++) {
        if (node_state(&m->nodes[i]) == NODE_FREE) {
            return &m->nodes[i];
        }
    }
    return NULL;
}

static bool is_seed(const struct nodes *m, const char *url)
{
    const char *between = nodes_seed_separators(m);
    for (const char *p = m->seeds + strspn(m->seeds, between); *p != '\0'; p += strspn(p, between)) {
        const struct slice seed = slice_make(p, strcspn(p, between));
        if (slice_eq_str(seed, url)) {
            return true;
        }
        p += seed.n;
    }
    return false;
}

enum err node_open(struct nodes *m, const char *rpc, struct node **out, struct buf *why)
{
    struct node *n = slot_free(m);
    if (n == NULL) {
        return ERR_LIMIT;
    }
    n->map = m;
    n->slot = (unsigned)(n - m->nodes);
    n->rpc = mem_strdup(rpc);
    TRY_ALLOC(n->rpc);
    struct rpc_client_config cfg = {.url = n->rpc, .inflight_max = m->cfg.inflight_max, .tls = m->cfg.tls};
    enum err e = rpc_client_open(&cfg, &n->client, why);
    if (e != OK) {
        mem_free(n->rpc);
        n->rpc = NULL;
        return e;
    }
    n->seed = is_seed(m, rpc);
    n->opened_ms = clock_mono_ms(clock_system());
    __atomic_store_n(&n->trusted, node_is_inproc(n), __ATOMIC_RELEASE);
    __atomic_store_n(&n->connection, node_is_inproc(n), __ATOMIC_RELEASE);
    __atomic_store_n(&n->state, NODE_LIVE, __ATOMIC_SEQ_CST);
    if (n->slot >= nodes_used(m)) {
        __atomic_store_n(&m->n_slots, n->slot + 1, __ATOMIC_RELEASE);
    }
    *out = n;
    return OK;
}

static void sub_hint(void *user, const struct rpc_hint *h)
{
    struct node *n = user;
    if (__atomic_load_n(&n->trusted, __ATOMIC_ACQUIRE)) { /* else it is lost, and the gap will be noticed */
        n->map->cfg.ops->on_hint(n->map->cfg.user, n->slot, h);
    }
}

static void sub_link(void *user, bool up)
{
    struct node *n = user;
    n->map->cfg.ops->on_link(n->map->cfg.user, n->slot, up);
}

static void events_end(struct node *n)
{
    rpc_subscriber_close(n->sub);
    n->map->cfg.ops->on_source(n->map->cfg.user, n->slot, false);
    mem_free(n->events);
    n->sub = NULL;
    n->events = NULL;
}

enum err node_subscribe(struct node *n, const char *url, struct buf *why)
{
    if (n->map->cfg.of_gateway || (n->events != NULL && (strcmp(n->events, url) == 0 || node_is_inproc(n)))) {
        return OK;
    }
    node_unsubscribe(n);
    n->events = mem_strdup(url);
    TRY_ALLOC(n->events);
    n->map->cfg.ops->on_source(n->map->cfg.user, n->slot, true);
    struct rpc_subscriber_config cfg = {
        .url = n->events, .user = n, .on_hint = sub_hint, .on_link = sub_link, .tls = n->map->cfg.tls};
    enum err e = rpc_subscriber_open(&cfg, &n->sub, why);
    if (e != OK) {
        events_end(n);
    }
    return e;
}

void node_unsubscribe(struct node *n)
{
    if (n->events != NULL && !node_is_inproc(n)) {
        events_end(n);
    }
}

void node_retire(struct node *n)
{
    if (n->named != NULL && n->named->id == n->id) {
        __atomic_store_n(&n->named->covered, false, __ATOMIC_RELEASE);
    }
    __atomic_store_n(&n->state, NODE_RETIRED, __ATOMIC_SEQ_CST);
    n->map->slots_changed = true;
}

void node_close(struct node *n)
{
    if (n->events != NULL) {
        events_end(n);
    }
    rpc_client_close(n->client); /* ends the probe */
    if (n->probing) {
        rpc_reply_fini(&n->probe.reply);
    }
    mem_free(n->rpc);
    n->client = NULL;
    n->rpc = NULL;
    n->probing = n->older = n->source = n->more = n->said.known = false;
    n->run = 0;
    n->ip.text[0] = '\0';
    if (n->map->fetcher == n) {
        n->map->fetcher = NULL;
    }
    __atomic_store_n(&n->covered, false, __ATOMIC_RELEASE);
    __atomic_store_n(&n->named, NULL, __ATOMIC_RELAXED);
    __atomic_store_n(&n->id, 0, __ATOMIC_RELEASE);
    __atomic_store_n(&n->listed, false, __ATOMIC_RELEASE);
    __atomic_store_n(&n->circuit, false, __ATOMIC_RELEASE);
    __atomic_store_n(&n->knows_leader, false, __ATOMIC_RELEASE);
    __atomic_store_n(&n->level, 0, __ATOMIC_RELAXED);
    __atomic_store_n(&n->state, NODE_FREE, __ATOMIC_SEQ_CST);
}
