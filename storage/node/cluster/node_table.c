#include "storage/node/cluster/node_table.h"

#include <pthread.h>
#include <stdio.h>

#include "proto/base/hash.h"
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/directory/plans.h"

#define ARENA_BYTES ((size_t)16 << 20)

struct content {
    size_t n;
    struct dir_cluster cluster;
    struct node_table_standbys standbys;
    struct node_table_plan plans[SHARDS_MAX + 1];
    struct node_table_row rows[DIR_NODES_ROWS_MAX]; /* compared as a whole: what is not used is zero */
};

struct node_table {
    const struct node_common *node;
    pthread_mutex_t refresh; /* one reads at a time, so that an older snapshot never wins; held before `lock` */
    pthread_mutex_t lock;
    uint64_t generation;
    uint8_t level; /* now.cluster.level; atomic */
    struct content now;
    struct content fresh;        /* under `refresh` */
    struct node_table_pin *pins; /* by shard */
    struct node_table_pin *fresh_pins;
};

static size_t pins_bytes(const struct node_table *t)
{
    return node_n_shards(t->node) * sizeof(t->pins[0]);
}

enum err node_table_new(const struct node_common *n, struct node_table **out)
{
    struct node_table *t = mem_zalloc(sizeof(*t));
    if (t == NULL) {
        return ERR_NOMEM;
    }
    t->node = n;
    t->pins = mem_sparse(SHARDS_MAX + 1, sizeof(t->pins[0]));
    t->fresh_pins = mem_sparse(SHARDS_MAX + 1, sizeof(t->pins[0]));
    if (t->pins == NULL || t->fresh_pins == NULL) {
        mem_sparse_free(t->fresh_pins);
        mem_sparse_free(t->pins);
        mem_free(t);
        return ERR_NOMEM;
    }
    t->now.cluster = (struct dir_cluster){.level = LEVEL_FIRST, .replicas = DIR_REPLICAS_MAX};
    t->level = LEVEL_FIRST;
    pthread_mutex_init(&t->refresh, NULL);
    pthread_mutex_init(&t->lock, NULL);
    *out = t;
    return OK;
}

void node_table_free(struct node_table *t)
{
    if (t == NULL) {
        return;
    }
    pthread_mutex_destroy(&t->refresh);
    pthread_mutex_destroy(&t->lock);
    mem_sparse_free(t->fresh_pins);
    mem_sparse_free(t->pins);
    mem_free(t);
}

uint64_t node_table_name_hash(const char *name)
{
    return name[0] == '\0' ? 0 : hash_stable(name, strlen(name));
}

static bool address_copy(char out[DIR_NODE_ADDRESS_BYTES_MAX + 1], const char *from)
{
    int n = snprintf(out, DIR_NODE_ADDRESS_BYTES_MAX + 1, "%s", from);
    return n >= 0 && n <= DIR_NODE_ADDRESS_BYTES_MAX;
}

static enum err rows_take(const struct dir_nodes *from, struct node_table_row *out)
{
    for (size_t i = 0; i < from->n; i++) {
        const Pb__NodeRow *r = from->rows[i];
        struct node_table_row *to = &out[i];
        memset(to, 0, sizeof(*to)); /* compared as a whole */
        to->id.v = r->node;
        to->removed = r->removed;
        to->claimed = r->claim.len > 0;
        to->draining = r->draining;
        to->away = r->away;
        to->zone = node_table_name_hash(dir_node_zone(r));
        to->reported_zone = r->location == NULL ? 0 : node_table_name_hash(r->location->zone);
        to->host = node_table_name_hash(dir_node_host(r));
        if (!address_copy(to->peer, r->peer) || !address_copy(to->rpc, r->rpc) ||
            !address_copy(to->events, r->events)) {
            return ERR_CORRUPT;
        }
    }
    return OK;
}

static void pins_take(const struct node_common *n, const struct dir_pins *from, struct node_table_pin *out)
{
    memset(out, 0, node_n_shards(n) * sizeof(*out));
    for (size_t i = 0; i < from->n; i++) {
        const Pb__ShardRow *r = from->rows[i];
        if (r->shard >= node_n_shards(n)) {
            continue; /* pinned in vain */
        }
        struct node_table_pin *to = &out[r->shard];
        to->n = r->n_nodes;
        if (r->n_nodes > 0) { /* a pin may name only a leader */
            memcpy(to->nodes, r->nodes, r->n_nodes * sizeof(to->nodes[0]));
        }
        to->leader = r->leader;
    }
}

static void plans_take(const struct dir_plans *from, struct content *out)
{
    for (size_t i = 0; i < from->n; i++) {
        const Pb__ShardPlan *r = from->rows[i];
        struct node_table_plan *to = &out->plans[r->shard];
        *to = (struct node_table_plan){
            .n = (uint32_t)r->n_nodes, .reason = r->reason, .leader = r->leader, .load_moved_ms = r->load_moved_ms};
        memcpy(to->nodes, r->nodes, r->n_nodes * sizeof(to->nodes[0]));
        if (r->n_standbys > 0) {
            out->standbys.n = r->n_standbys;
            memcpy(out->standbys.nodes, r->standbys, r->n_standbys * sizeof(r->standbys[0]));
        }
    }
}

static enum err rows_read(const struct node_common *n, struct store *s, struct arena *arena, struct content *out,
                          struct node_table_pin *out_pins)
{
    struct dir_nodes rows;
    struct dir_pins pins;
    struct dir_plans plans;
    memset(out, 0, sizeof(*out));
    TRY(dir_nodes_get(s, arena, &rows));
    TRY(rows_take(&rows, out->rows));
    out->n = rows.n;
    TRY(dir_cluster_get(s, arena, &out->cluster));
    node_shards_grow(n, out->cluster.shards);
    TRY(dir_pins_get(s, arena, &pins));
    pins_take(n, &pins, out_pins);
    TRY(dir_plans_get(s, arena, &plans));
    plans_take(&plans, out);
    return OK;
}

static enum err directory_read(const struct node_common *n, struct content *out, struct node_table_pin *out_pins)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    SCOPED_TXN(t);
    TRY(kv_begin(n->kv, false, &t));
    struct store s = {.t = t};
    TRY(volume_state_prefix(n->volume, (struct shard_id){0}, s.prefix));
    return rows_read(n, &s, &arena, out, out_pins);
}

static bool is_news(const struct node_table *t)
{
    const struct content *a = &t->fresh;
    const struct content *b = &t->now;
    return a->n != b->n || a->cluster.level != b->cluster.level || a->cluster.replicas != b->cluster.replicas ||
           a->cluster.shards != b->cluster.shards ||
           memcmp(&a->cluster.growth, &b->cluster.growth, sizeof(a->cluster.growth)) != 0 ||
           a->cluster.balance_stopped != b->cluster.balance_stopped ||
           a->cluster.directory_replicas != b->cluster.directory_replicas ||
           memcmp(&a->standbys, &b->standbys, sizeof(a->standbys)) != 0 ||
           memcmp(a->plans, b->plans, node_n_shards(t->node) * sizeof(a->plans[0])) != 0 ||
           memcmp(a->rows, b->rows, a->n * sizeof(a->rows[0])) != 0 ||
           memcmp(t->fresh_pins, t->pins, pins_bytes(t)) != 0;
}

void node_table_refresh(struct node_table *t)
{
    pthread_mutex_lock(&t->refresh);
    enum err e = directory_read(t->node, &t->fresh, t->fresh_pins);
    if (e == OK && is_news(t)) {
        pthread_mutex_lock(&t->lock);
        memcpy(&t->now, &t->fresh, sizeof(t->now));
        memcpy(t->pins, t->fresh_pins, pins_bytes(t));
        __atomic_store_n(&t->level, (uint8_t)t->now.cluster.level, __ATOMIC_RELAXED);
        __atomic_add_fetch(&t->generation, 1, __ATOMIC_RELEASE);
        pthread_mutex_unlock(&t->lock);
    }
    pthread_mutex_unlock(&t->refresh);
    if (e != OK) {
        log_warn("node.table", "the node table could not be read; it will be tried again", LOG_ERR(e));
    }
}

enum err node_table_get(struct node_table *t, struct node_id id, struct node_table_row *out)
{
    bool found = false;
    pthread_mutex_lock(&t->lock);
    for (size_t i = 0; i < t->now.n && !found; i++) {
        if (t->now.rows[i].id.v == id.v) {
            *out = t->now.rows[i];
            found = true;
        }
    }
    pthread_mutex_unlock(&t->lock);
    return found ? OK : ERR_NOTFOUND;
}

bool node_table_next(struct node_table *t, struct node_table_row *io_row)
{
    bool found = false;
    pthread_mutex_lock(&t->lock);
    for (size_t i = 0; i < t->now.n && !found; i++) {
        if (t->now.rows[i].id.v > io_row->id.v) {
            *io_row = t->now.rows[i];
            found = true;
        }
    }
    pthread_mutex_unlock(&t->lock);
    return found;
}

size_t node_table_list(struct node_table *t, struct node_table_row *out, size_t max)
{
    pthread_mutex_lock(&t->lock);
    size_t count = t->now.n;
    memcpy(out, t->now.rows, u64_min(count, max) * sizeof(*out));
    pthread_mutex_unlock(&t->lock);
    return count;
}

bool node_table_is_alone(struct node_table *t)
{
    const struct node_id self = t->node->self;
    bool others = false;
    bool listed = self.v == 1; /* any other has no table until its replica of the directory has come */
    pthread_mutex_lock(&t->lock);
    for (size_t i = 0; i < t->now.n; i++) {
        const struct node_table_row *row = &t->now.rows[i];
        listed = listed || row->id.v == self.v;
        others = others || (row->id.v != self.v && row->claimed && !row->removed);
    }
    pthread_mutex_unlock(&t->lock);
    return listed && !others;
}

struct dir_cluster node_table_cluster(struct node_table *t)
{
    pthread_mutex_lock(&t->lock);
    struct dir_cluster c = t->now.cluster;
    pthread_mutex_unlock(&t->lock);
    return c;
}

uint8_t node_table_level(struct node_table *t)
{
    return __atomic_load_n(&t->level, __ATOMIC_RELAXED);
}

void node_table_pins(struct node_table *t, struct node_table_pin *out)
{
    pthread_mutex_lock(&t->lock);
    memcpy(out, t->pins, pins_bytes(t));
    pthread_mutex_unlock(&t->lock);
}

void node_table_plans(struct node_table *t, struct node_table_plan *out, struct node_table_standbys *out_standbys)
{
    pthread_mutex_lock(&t->lock);
    memcpy(out, t->now.plans, node_n_shards(t->node) * sizeof(*out));
    *out_standbys = t->now.standbys;
    pthread_mutex_unlock(&t->lock);
}

uint64_t node_table_generation(struct node_table *t)
{
    return __atomic_load_n(&t->generation, __ATOMIC_ACQUIRE);
}
