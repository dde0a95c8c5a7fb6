#include "storage/node/cluster/node_table.h"

#include <pthread.h>

#include "proto/base/among.h"
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/directory/tables.h"
#include "storage/node/gossip/tables_file.h"
#include "storage/node/local/node_dir.h"

#define RETRY_MS 1000

METRIC_GAUGE(metric_version, "pillarbox_tables_version",
             "Version of this node's copy of the node and shard tables. All nodes should agree within seconds.");

static const struct shard_id directory = {0};

struct node_table {
    const struct node_common *node;
    /* The volume's thread: */
    bool rows_due;      /* the replica's rows of nodes and shards may differ from ours */
    uint64_t failed_ms; /* when they could not be read; 0: they could */
    /* The thread that saves: */
    uint64_t saved; /* the file's version */
    bool unsaved;   /* which has been logged */

    pthread_mutex_t rows_lock; /* `rows`; held before `lock` */
    struct tables rows;
    pthread_mutex_t lock; /* `now` */
    struct table_content *now;
    uint64_t generation; /* atomic */
    uint8_t level;       /* atomic */
    bool restoring;      /* atomic */
    bool is_drill;       /* atomic */
};

/* --- the next version --- */

/* The facts concern nobody who watches the generation. */
static bool is_newer(const struct tables *t)
{
    for (size_t i = 0; i < t->n; i++) {
        if (t->rows[i].seq == t->version && t->rows[i].kind != PB__TABLE_KIND__TABLE_FACTS) {
            return true;
        }
    }
    return false;
}

/* With rows_lock held. */
static enum err rows_advance(struct node_table *t, struct tables *fresh, uint64_t version)
{
    struct table_content *content;
    TRY(table_content_new(fresh, &content));
    enum err e = tables_advance(&t->rows, fresh, version);
    if (e == OK) {
        const bool news = is_newer(&t->rows);
        node_shards_grow(t->node, content->cluster.shards);
        pthread_mutex_lock(&t->lock);
        struct table_content *old = t->now;
        t->now = content;
        __atomic_store_n(&t->level, (uint8_t)u32_max(t->level, content->cluster.level), __ATOMIC_RELAXED);
        __atomic_store_n(&t->is_drill, content->cluster.failover == PB__FAILOVER_STATE__FAILOVER_DRILL,
                         __ATOMIC_RELAXED);
        __atomic_store_n(&t->restoring, content->cluster.restoring, __ATOMIC_RELAXED);
        __atomic_add_fetch(&t->generation, news, __ATOMIC_RELEASE);
        pthread_mutex_unlock(&t->lock);
        content = old;
    }
    table_content_free(content);
    return e;
}

struct tables *node_table_lock(struct node_table *t)
{
    pthread_mutex_lock(&t->rows_lock);
    return &t->rows;
}

void node_table_unlock(struct node_table *t)
{
    pthread_mutex_unlock(&t->rows_lock);
}

/* --- from the replica --- */

/* Whether the cluster's row and the facts, of which `few` consists, are ours. */
static bool few_are_same(const struct tables *ours, const struct tables *few)
{
    for (size_t i = 0; i < few->n; i++) {
        const struct tables_row *row = tables_find(ours, few->rows[i].kind, few->rows[i].id);
        if (row == NULL || !slice_eq(row->value, few->rows[i].value)) {
            return false;
        }
    }
    return true;
}

/* With rows_lock held. */
static enum err store_take(struct node_table *t, const struct store *s, uint64_t applied)
{
    SCOPED(tables_fini) struct tables fresh = {.n = 0};
    if (applied <= t->rows.version) { /* the replica is behind what other nodes have told, or empty */
        return OK;
    }
    TRY(dir_tables_read(s, PB__TABLE_KIND__TABLE_FACTS, &fresh));
    if (t->rows_due || !few_are_same(&t->rows, &fresh)) {
        tables_fini(&fresh);
        TRY(dir_tables_read(s, PB__TABLE_KIND__TABLE_PLAN, &fresh));
        if (fresh.digest != t->rows.digest) {
            TRY(rows_advance(t, &fresh, applied));
        }
    }
    t->rows.checked = applied;
    t->rows_due = false;
    return OK;
}

static enum err replica_take(struct node_table *t)
{
    const struct node_common *n = t->node;
    const uint64_t applied = volume_applied(n->volume, directory);
    SCOPED_TXN(txn);
    if (applied == 0) {
        return OK;
    }
    TRY(kv_begin_since(n->kv, kv_last_commit(n->kv), &txn)); /* kv_begin would publish on this thread. */
    struct store s = {.t = txn};
    TRY(volume_state_prefix(n->volume, directory, s.prefix));
    pthread_mutex_lock(&t->rows_lock);
    enum err e = store_take(t, &s, applied);
    pthread_mutex_unlock(&t->rows_lock);
    return e;
}

void node_table_refresh(struct node_table *t, bool rows_too)
{
    t->rows_due = t->rows_due || rows_too;
    enum err e = replica_take(t);
    t->failed_ms = 0;
    if (e != OK) {
        t->failed_ms = clock_mono_ms(t->node->clock);
        log_warn("node.table", "the cluster's table of nodes could not be read; the read will be retried", LOG_ERR(e));
    }
}

bool node_table_retry_is_due(const struct node_table *t, uint64_t now_ms)
{
    return t->failed_ms != 0 && u64_minus(now_ms, t->failed_ms) >= RETRY_MS;
}

/* --- from other nodes, and the file --- */

static void file_write(struct node_table *t, enum err e, const struct buf *bytes, uint64_t version)
{
    if (e == OK) {
        e = node_dir_tables_put(t->node->data_dir, buf_slice(bytes));
    }
    if (e == OK) {
        t->saved = version;
    } else if (!t->unsaved) {
        log_warn("node.tables_file",
                 "the file node.tables, which caches the cluster's tables of nodes and shards, could not be written; "
                 "the write will be retried",
                 LOG_ERR(e));
    }
    t->unsaved = e != OK;
}

/* Below that level each node has the directory, and an older program may still come back. */
static bool needs_file(const struct table_content *c)
{
    return c->cluster.level >= LEVEL_MANY_NODES && c->n_rows > 1;
}

void node_table_save(struct node_table *t)
{
    SCOPED_BUF(bytes, TABLES_FILE_BYTES_MAX);
    pthread_mutex_lock(&t->rows_lock);
    const uint64_t version = t->rows.version;
    const bool due = version > t->saved && needs_file(t->now);
    enum err e = due ? tables_file_encode(&t->rows, version, &t->node->cluster, &bytes) : OK;
    pthread_mutex_unlock(&t->rows_lock);
    metric_set(&metric_version, (int64_t)version);
    if (due) {
        file_write(t, e, &bytes, version);
    }
}

/* A node whose disk is full goes on without the file: it needs the tables to get rid of replicas. */
static enum err node_table_fetched_take(struct node_table *t, struct tables *fresh, uint64_t version)
{
    struct table_content *content;
    SCOPED_BUF(bytes, TABLES_FILE_BYTES_MAX);
    TRY(table_content_new(fresh, &content));
    const bool due = version > t->saved && needs_file(content);
    table_content_free(content);
    if (due) {
        file_write(t, tables_file_encode(fresh, version, &t->node->cluster, &bytes), &bytes, version);
    }
    pthread_mutex_lock(&t->rows_lock);
    enum err e = OK;
    if (tables_compare(&t->rows, version, fresh->digest)) {
        e = rows_advance(t, fresh, version);
    }
    pthread_mutex_unlock(&t->rows_lock);
    return e;
}

void node_table_take(struct node_table *t, struct tables *fresh, uint64_t version)
{
    enum err e = node_table_fetched_take(t, fresh, version);
    tables_fini(fresh);
    if (e != OK) {
        log_warn("node.table", "the cluster's table of nodes could not be read; the read will be retried", LOG_ERR(e));
    }
}

static enum err file_take(struct node_table *t)
{
    uint64_t version;
    SCOPED_BUF(bytes, TABLES_FILE_BYTES_MAX);
    SCOPED(tables_fini) struct tables fresh = {.n = 0};
    TRY(node_dir_tables_get(t->node->data_dir, &bytes));
    TRY(tables_file_decode(buf_slice(&bytes), &t->node->cluster, &fresh, &version));
    TRY(rows_advance(t, &fresh, version));
    t->saved = version;
    return OK;
}

/* --- life --- */

enum err node_table_new(const struct node_common *n, uint8_t level, struct node_table **out)
{
    struct node_table *t = mem_zalloc(sizeof(*t));
    if (t == NULL || table_content_new(&t->rows, &t->now) != OK) {
        mem_free(t);
        return ERR_NOMEM;
    }
    t->node = n;
    t->level = (uint8_t)u32_max(level, LEVEL_FIRST);
    pthread_mutex_init(&t->rows_lock, NULL);
    pthread_mutex_init(&t->lock, NULL);
    enum err e = file_take(t);
    if (e != OK && e != ERR_NOTFOUND && e != ERR_STALE) { /* `cluster recover` leaves the old cluster's file */
        log_warn("node.tables_file",
                 "the file node.tables, which caches the cluster's tables of nodes and shards, cannot be used; the "
                 "tables are fetched from the cluster again",
                 LOG_ERR(e));
    }
    node_table_refresh(t, true);
    *out = t;
    return OK;
}

void node_table_free(struct node_table *t)
{
    if (t == NULL) {
        return;
    }
    pthread_mutex_destroy(&t->rows_lock);
    pthread_mutex_destroy(&t->lock);
    tables_fini(&t->rows);
    table_content_free(t->now);
    mem_free(t);
}

/* --- asking --- */

/* The first row whose id is at least this one; n_rows if there is none. */
static size_t row_seek(const struct table_content *c, uint64_t id)
{
    size_t low = 0;
    size_t high = c->n_rows;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (c->rows[middle].id.v < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

enum err node_table_unpack(struct node_table *t, struct arena *a, Pb__ReadMapResult *out)
{
    enum err e = dir_tables_map(node_table_lock(t), PB__TABLE_KIND__TABLE_NODE, a, out);
    node_table_unlock(t);
    return e;
}

enum err node_table_get(struct node_table *t, struct node_id id, struct node_table_row *out)
{
    pthread_mutex_lock(&t->lock);
    const size_t at = row_seek(t->now, id.v);
    const bool found = at < t->now->n_rows && t->now->rows[at].id.v == id.v;
    if (found) {
        *out = t->now->rows[at];
    }
    pthread_mutex_unlock(&t->lock);
    if (!found) {
        return ERR_NOTFOUND;
    }
    return OK;
}

bool node_table_next(struct node_table *t, struct node_table_row *io_row)
{
    pthread_mutex_lock(&t->lock);
    const size_t at = row_seek(t->now, io_row->id.v + 1);
    const bool found = at < t->now->n_rows && io_row->id.v != UINT64_MAX;
    if (found) {
        *io_row = t->now->rows[at];
    }
    pthread_mutex_unlock(&t->lock);
    return found;
}

size_t node_table_list(struct node_table *t, struct node_table_row *out, size_t max)
{
    pthread_mutex_lock(&t->lock);
    size_t count = t->now->n_rows;
    memcpy(out, t->now->rows, u64_min(count, max) * sizeof(*out));
    pthread_mutex_unlock(&t->lock);
    return count;
}

bool node_table_is_alone(struct node_table *t)
{
    const struct node_id self = t->node->self;
    bool others = false;
    pthread_mutex_lock(&t->lock);
    /* The founder may not have entered itself yet. Any other node has no table until that has come. */
    bool listed = self.v == 1 && (t->now->n_rows > 0 || volume_applied(t->node->volume, directory) > 0 ||
                                  node_table_level(t) < LEVEL_MANY_NODES);
    for (size_t i = 0; i < t->now->n_rows && !others; i++) {
        const struct node_table_row *row = &t->now->rows[i];
        listed = listed || row->id.v == self.v;
        others = row->id.v != self.v && row->claimed && !row->removed;
    }
    pthread_mutex_unlock(&t->lock);
    return listed && !others;
}

struct dir_cluster node_table_cluster(struct node_table *t)
{
    pthread_mutex_lock(&t->lock);
    struct dir_cluster c = t->now->cluster;
    pthread_mutex_unlock(&t->lock);
    return c;
}

int64_t node_table_backup_s(struct node_table *t)
{
    pthread_mutex_lock(&t->lock);
    const int64_t backup_s = t->now->backup_s;
    pthread_mutex_unlock(&t->lock);
    return backup_s;
}

bool node_table_restoring(struct node_table *t)
{
    return __atomic_load_n(&t->restoring, __ATOMIC_RELAXED);
}

bool node_table_is_drill(struct node_table *t)
{
    return __atomic_load_n(&t->is_drill, __ATOMIC_RELAXED);
}

uint8_t node_table_level(struct node_table *t)
{
    return __atomic_load_n(&t->level, __ATOMIC_RELAXED);
}

void node_table_pins(struct node_table *t, struct node_table_pin *out)
{
    pthread_mutex_lock(&t->lock);
    memcpy(out, t->now->pins, node_n_shards(t->node) * sizeof(*out));
    pthread_mutex_unlock(&t->lock);
}

void node_table_plans(struct node_table *t, struct node_table_plan *out, struct node_table_standbys *out_standbys)
{
    pthread_mutex_lock(&t->lock);
    memcpy(out, t->now->plans, node_n_shards(t->node) * sizeof(*out));
    *out_standbys = t->now->standbys;
    pthread_mutex_unlock(&t->lock);
}

size_t node_table_partners(struct node_table *t, uint64_t out[DIR_NODES_ROWS_MAX])
{
    const uint64_t self = t->node->self.v;
    size_t n = 0;
    pthread_mutex_lock(&t->lock);
    for (uint32_t shard = 0; shard < node_n_shards(t->node); shard++) {
        const struct node_table_plan *plan = &t->now->plans[shard];
        for (size_t i = u64_is_among(plan->nodes, plan->n, self) ? plan->n : 0; i > 0; i--) {
            if (plan->nodes[i - 1] != self && n < DIR_NODES_ROWS_MAX && !u64_is_among(out, n, plan->nodes[i - 1])) {
                out[n++] = plan->nodes[i - 1];
            }
        }
    }
    pthread_mutex_unlock(&t->lock);
    return n;
}

uint64_t node_table_generation(struct node_table *t)
{
    return __atomic_load_n(&t->generation, __ATOMIC_ACQUIRE);
}
