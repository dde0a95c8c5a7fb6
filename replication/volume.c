#include "replication/volume.h"

#include "proto/base/assert.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "replication/log/log.h"
#include "replication/log/replicas.h"
#include "replication/log/rows.h"
#include "replication/volume_counted.h"
#include "replication/volume_run.h"

#define LOG_ENTRIES_MAX_DEFAULT 1000
#define LOG_BYTES_MAX_DEFAULT ((uint64_t)64 << 20)
#define ELECTION_MS_DEFAULT 1000
#define HEARTBEAT_MS_DEFAULT 200

/* --- the volume's own rows --- */

static enum err volume_corrupt(enum err e, const char *what)
{
    log_error("volume.corrupt", "this node's store (volume.mdb) cannot be opened", LOG_STR("row", what), LOG_ERR(e));
    return e;
}

static enum err load_volume_row(struct volume *v, struct kv_txn *t)
{
    struct repl_key k = key_head(0, 'V');
    struct slice row;
    bool found;
    TRY(row_optional(kv_get(t, repl_key_slice(&k), &row), &found));
    if (!found) {
        v->next_replica = 1;
        v->row_dirty = true;
        return OK;
    }
    enum err e = replicas_next_decode(row, &v->next_replica);
    if (e == ERR_CORRUPT) {
        return volume_corrupt(e, "0 'V' (volume row): checksum");
    }
    if (e == ERR_UNSUPPORTED) {
        log_error("volume.version", "this node's store (volume.mdb) was written by another version of Pillarbox",
                  LOG_U64("format", get_le32(row.p)));
    }
    return e;
}

static enum err add_found(struct volume *v, struct volume_found found)
{
    if (v->n_found == v->found_capacity) {
        size_t capacity = v->found_capacity == 0 ? 64 : 2 * v->found_capacity;
        struct volume_found *bigger = mem_realloc(v->found, capacity * sizeof(*bigger));
        TRY_ALLOC(bigger);
        v->found = bigger;
        v->found_capacity = capacity;
    }
    v->found[v->n_found++] = found;
    return OK;
}

/* What is wrong with a replica's row is said when it is opened. The rows of an unfinished copy stay only while the
 * replica is open. */
static bool is_empty(struct kv_txn *t, const struct volume_found *found)
{
    struct repl_meta meta;
    uint32_t partial;
    return log_meta_get(t, found->replica, &meta) == OK && meta.log_last == 0 && meta.applied == 0 &&
           replicas_resumable_get(t, found->shard, &partial) == OK && partial == 0;
}

static enum err find_replicas(struct volume *v, struct kv_txn *t)
{
    struct repl_key from = key_head(0, 'R');
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct row_walk w = {.c = c, .letter = 'R'};
    TRY(row_walk_seek(&w, &from));
    while (w.more) {
        struct volume_found found = {.replica = w.row.n == 4 ? get_be32(w.row.p) : 0};
        if (w.key.n != KEY_HEAD_BYTES + 4 || found.replica == 0 || found.replica >= v->next_replica) {
            return volume_corrupt(ERR_HERE(ERR_CORRUPT), "0 'R' (replica of a shard)");
        }
        found.shard.v = get_be32(w.key.p + KEY_HEAD_BYTES);
        found.empty = is_empty(t, &found);
        TRY(add_found(v, found));
        TRY(row_walk_next(&w));
    }
    return OK;
}

static enum err load_volume(struct volume *v)
{
    SCOPED_TXN(t);
    TRY(kv_begin(v->cfg.kv, false, &t));
    TRY(load_volume_row(v, t));
    return find_replicas(v, t);
}

static uint64_t or_default(uint64_t configured, uint64_t otherwise)
{
    return configured == 0 ? otherwise : configured;
}

static struct group_limits limits_of(const struct volume_config *cfg)
{
    uint64_t entries_max = or_default(cfg->log_entries_max, LOG_ENTRIES_MAX_DEFAULT);
    uint64_t bytes_max = or_default(cfg->log_bytes_max, LOG_BYTES_MAX_DEFAULT);
    return (struct group_limits){.log_entries_max = entries_max,
                                 .log_bytes_max = bytes_max,
                                 .log_age_ms = cfg->log_age_ms,
                                 .sole_entries_max = or_default(cfg->sole_entries_max, entries_max),
                                 .sole_bytes_max = or_default(cfg->sole_bytes_max, bytes_max),
                                 .sole_until_backup = cfg->sole_until_backup,
                                 .election_ms = (unsigned)or_default(cfg->election_ms, ELECTION_MS_DEFAULT),
                                 .heartbeat_ms = (unsigned)or_default(cfg->heartbeat_ms, HEARTBEAT_MS_DEFAULT),
                                 .lease_drift_percent = cfg->lease_drift_percent,
                                 .dead_retention_ms = cfg->dead_retention_ms};
}

/* --- what a turn works with --- */

void volume_activate(struct volume *v, struct group *g)
{
    if (g->state != GROUP_RUNNING) {
        return;
    }
    group_prefetch_entries(g, &v->prefetcher);
    if (list_empty(&g->active) && group_has_work(g)) {
        list_push_back(&v->active, &g->active);
    }
}

void volume_cleanup(struct volume *v, struct group *g)
{
    if (group_wants_cleanup(g) && list_empty(&g->cleanup)) {
        list_push_back(&v->cleanup, &g->cleanup);
    }
}

void volume_drop_partial(struct volume *v, struct group *g)
{
    v->garbage = v->garbage || g->partial != 0;
    g->partial = 0;
}

static enum err group_wrote(void *ctx, const struct kv_write *w)
{
    struct group *g = ctx;
    if (w->key.n < KEY_HEAD_BYTES || get_be32(w->key.p) != g->replica) {
        return OK;
    }
    copy_out_wrote(g, w->key);
    return group_stats_wrote(g, w);
}

struct kv_txn *volume_watch(struct group *g, struct kv_tracker *tracker, struct kv_txn *t)
{
    group_digest_begin(g);
    return kv_tracker_init(tracker, t, group_wrote, g);
}

static enum err send_for_copy(void *ctx, const struct repl_message *m)
{
    struct volume *v = ctx;
    buf_reset(&v->message);
    TRY(repl_message_put(m, &v->message));
    volume_send(v, m->to, true, buf_slice(&v->message));
    return OK;
}

static enum err reader_for_copy(void *ctx, struct kv_txn **out)
{
    return volume_reader(ctx, out);
}

enum err volume_open(const struct volume_config *cfg, struct volume **out)
{
    struct volume *v = mem_zalloc(sizeof(*v));
    TRY_ALLOC(v);
    const struct copy_host copies = {.ctx = v,
                                     .send = send_for_copy,
                                     .reader = reader_for_copy,
                                     .prefetcher = &v->prefetcher,
                                     .clock = cfg->clock,
                                     .rng = cfg->rng};
    v->cfg = *cfg;
    v->limits = limits_of(cfg);
    v->health.store = kv_checked_of(cfg->kv);
    list_init(&v->health.rebuilding);
    pthread_mutex_init(&v->health.scrub.lock, NULL);
    copy_scheduler_init(&v->copies, &copies, cfg->copy_bytes_per_s);
    v->entries_max = VOLUME_TURN_ENTRIES_MAX;
    v->purge_at_ms = UINT64_MAX;
    v->grid_ms = UINT64_MAX;
    v->garbage = true; /* what a copy left behind that a crash ended */
    list_init(&v->submit);
    list_init(&v->active);
    list_init(&v->batch);
    list_init(&v->cleanup);
    list_init(&v->starting);
    list_init(&v->counting);
    list_init(&v->windows);
    list_init(&v->deferred);
    buf_init(&v->scratch, REPL_ENTRY_BYTES_MAX);
    buf_init(&v->message, REPL_MESSAGE_BYTES_MAX + REPL_ENTRY_BYTES_MAX);
    buf_init(&v->body, REPL_ENTRY_BYTES_MAX);
    buf_init(&v->spare.result, REPL_RESULT_BYTES_MAX);
    enum err e = load_volume(v);
    if (e != OK) {
        volume_close(v);
        return e;
    }
    *out = v;
    return OK;
}

void volume_close(struct volume *v)
{
    for (size_t i = 0; i < v->n_groups; i++) {
        copy_in_drop(v->groups[i]);
        copy_out_drop(v->groups[i]);
        volume_catch_up_forget(v->groups[i], UINT64_MAX);
        group_free(v->groups[i]);
    }
    prefetch_gate_fini(&v->garbage_gate);
    prefetch_gate_fini(&v->count_gate);
    for (size_t i = 0; i < VOLUME_TABLE_PAGES; i++) {
        mem_free(v->table[i]);
    }
    for (size_t i = 0; i < VOLUME_FOLLOWERS_MAX; i++) {
        buf_fini(&v->followers[i].batch);
    }
    for (size_t i = 0; i < v->n_slots; i++) {
        buf_fini(&v->slots[i].result);
    }
    pthread_mutex_destroy(&v->health.scrub.lock);
    mem_free(v->slots);
    mem_free(v->groups);
    mem_free(v->found);
    buf_fini(&v->scratch);
    buf_fini(&v->message);
    buf_fini(&v->body);
    buf_fini(&v->spare.result);
    mem_free(v);
}

const struct volume_found *volume_found(const struct volume *v, size_t *out_n)
{
    *out_n = v->n_found;
    return v->found;
}

/* --- replicas --- */

/* Readers look groups up while the volume's thread adds others: pages are published once and never move. */
struct group *volume_group(struct volume *v, struct shard_id shard)
{
    if (shard.v >= VOLUME_TABLE_PAGES * VOLUME_TABLE_PAGE_GROUPS) {
        return NULL;
    }
    struct group **page = __atomic_load_n(&v->table[shard.v / VOLUME_TABLE_PAGE_GROUPS], __ATOMIC_ACQUIRE);
    return page == NULL ? NULL : __atomic_load_n(&page[shard.v % VOLUME_TABLE_PAGE_GROUPS], __ATOMIC_ACQUIRE);
}

static enum err reserve_group(struct volume *v, struct shard_id shard)
{
    struct group ***page = &v->table[shard.v / VOLUME_TABLE_PAGE_GROUPS];
    if (*page == NULL) {
        struct group **fresh = mem_calloc(VOLUME_TABLE_PAGE_GROUPS, sizeof(*fresh));
        TRY_ALLOC(fresh);
        __atomic_store_n(page, fresh, __ATOMIC_RELEASE);
    }
    if (v->n_groups == v->groups_capacity) {
        size_t capacity = v->groups_capacity == 0 ? 64 : 2 * v->groups_capacity;
        struct group **bigger = mem_realloc(v->groups, capacity * sizeof(*bigger));
        TRY_ALLOC(bigger);
        v->groups = bigger;
        v->groups_capacity = capacity;
    }
    return OK;
}

static void publish_group(struct volume *v, struct group *g)
{
    struct group **page = v->table[g->shard.v / VOLUME_TABLE_PAGE_GROUPS];
    v->groups[v->n_groups++] = g;
    if (g->state == GROUP_FAILED) {
        volume_count(&v->health.found, 1);
        volume_want_rebuild(v, g, clock_mono_ms(v->cfg.clock));
    } else {
        list_push_back(&v->starting, &g->start);
    }
    __atomic_store_n(&page[g->shard.v % VOLUME_TABLE_PAGE_GROUPS], g, __ATOMIC_RELEASE);
}

static uint32_t found_replica(const struct volume *v, struct shard_id shard)
{
    size_t low = 0;
    for (size_t high = v->n_found; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (v->found[middle].shard.v < shard.v) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < v->n_found && v->found[low].shard.v == shard.v ? v->found[low].replica : 0;
}

static enum err read_group(struct volume *v, const struct group_config *cfg, enum group_origin origin,
                           struct group **out, struct buf *why)
{
    SCOPED_TXN(t);
    TRY(kv_begin(v->cfg.kv, false, &t));
    return group_load(cfg, t, origin, out, why);
}

static enum err load_group(struct volume *v, const struct group_config *cfg, enum group_origin origin,
                           struct group **out)
{
    SCOPED_BUF(why, 512);
    enum err e = read_group(v, cfg, origin, out, &why);
    if (e != OK) {
        log_error("replica.refused", "a replica cannot be opened", LOG_U64("shard", cfg->shard.v),
                  LOG_U64("replica", cfg->replica), LOG_SLICE("reason", buf_slice(&why)), LOG_ERR(e));
    }
    if (e == ERR_CORRUPT && cfg->store != NULL) {
        return read_group(v, cfg, GROUP_DAMAGED, out, &why);
    }
    return e;
}

/* A new replica without voters is an empty one. */
static enum err open_replica(struct volume *v, struct shard_id shard, struct node_id node, const struct repl_fsm *fsm,
                             const uint64_t *voters, size_t n_voters)
{
    if (shard.v >= VOLUME_TABLE_PAGES * VOLUME_TABLE_PAGE_GROUPS || node.v == 0) {
        return ERR_INVAL;
    }
    if (volume_group(v, shard) != NULL) {
        return ERR_EXISTS;
    }
    TRY(reserve_group(v, shard));
    uint32_t replica = found_replica(v, shard);
    bool fresh = replica == 0;
    struct group_config cfg = {
        .replica = fresh ? v->next_replica : replica, .shard = shard, .node = node, .limits = v->limits, .fsm = *fsm};
    const enum group_origin when_new = n_voters > 0 ? GROUP_FOUND : GROUP_JOIN;
    cfg.store = v->health.store;
    cfg.voters = voters;
    cfg.n_voters = n_voters;
    struct group *g;
    TRY(load_group(v, &cfg, fresh ? when_new : GROUP_FROM_DISK, &g));
    if (fresh) {
        v->next_replica++;
        v->row_dirty = true;
    }
    publish_group(v, g);
    return OK;
}

enum err volume_replica_open(struct volume *v, struct shard_id shard, struct node_id node, const struct repl_fsm *fsm)
{
    return open_replica(v, shard, node, fsm, &node.v, 1);
}

enum err volume_replica_join(struct volume *v, struct shard_id shard, struct node_id node, const struct repl_fsm *fsm)
{
    return open_replica(v, shard, node, fsm, NULL, 0);
}

enum err volume_replica_found(struct volume *v, struct shard_id shard, struct node_id node, const uint64_t *voters,
                              size_t n_voters, const struct repl_fsm *fsm)
{
    if (n_voters == 0 || n_voters > RAFT_SERVERS_MAX) {
        return ERR_INVAL;
    }
    return open_replica(v, shard, node, fsm, voters, n_voters);
}

bool volume_take_missing(struct volume *v, struct shard_id *out)
{
    while (v->n_missing > 0) {
        *out = v->missing[--v->n_missing];
        if (volume_group(v, *out) == NULL) {
            return true;
        }
    }
    return false;
}

/* --- for readers --- */

bool volume_leads(struct volume *v, struct shard_id shard, uint64_t *out_term)
{
    struct group *g = volume_group(v, shard);
    uint64_t term = g == NULL ? 0 : group_leads_term(g);
    if (term == 0) {
        return false;
    }
    *out_term = term;
    return true;
}

bool volume_read_begin(struct volume *v, struct shard_id shard, struct volume_read *out)
{
    struct group *g = volume_group(v, shard);
    struct group_view view;
    if (g == NULL || !group_view_read(g, &view)) {
        return false;
    }
    out->term = view.leads_term;
    out->index = view.commit;
    out->alone = view.alone != 0;
    out->configuration = view.configuration;
    out->lease_ms = view.lease_ms;
    out->n_voters = view.n_voters;
    for (size_t i = 0; i < view.n_voters; i++) {
        out->voters[i].v = view.voters[i];
    }
    return true;
}

static uint64_t read_atomic(struct volume *v, struct shard_id shard, size_t field)
{
    struct group *g = volume_group(v, shard);
    return g == NULL ? 0 : __atomic_load_n((uint64_t *)(void *)((char *)g + field), __ATOMIC_ACQUIRE);
}

uint64_t volume_applied(struct volume *v, struct shard_id shard)
{
    return read_atomic(v, shard, offsetof(struct group, applied));
}

uint64_t volume_replica_bytes(struct volume *v, struct shard_id shard)
{
    return read_atomic(v, shard, offsetof(struct group, bytes));
}

bool volume_replica_counted(struct volume *v, struct shard_id shard)
{
    return read_atomic(v, shard, offsetof(struct group, has_bytes)) != 0;
}

uint64_t volume_term(struct volume *v, struct shard_id shard)
{
    return read_atomic(v, shard, offsetof(struct group, term));
}

struct node_id volume_leader(struct volume *v, struct shard_id shard)
{
    return (struct node_id){read_atomic(v, shard, offsetof(struct group, leader))};
}

enum err volume_snapshot(struct volume *v, struct shard_id shard, struct kv_txn **out)
{
    return kv_begin_since(v->cfg.kv, read_atomic(v, shard, offsetof(struct group, last_commit)), out);
}

enum err volume_state_prefix(struct volume *v, struct shard_id shard, uint8_t out_prefix[5])
{
    const struct group *g = volume_group(v, shard);
    if (g == NULL) {
        return ERR_NOTFOUND;
    }
    key_state_prefix(__atomic_load_n(&g->replica, __ATOMIC_ACQUIRE), out_prefix);
    return OK;
}

void volume_stats(const struct volume *v, struct volume_stats *out)
{
    out->turns = __atomic_load_n(&v->stats.turns, __ATOMIC_RELAXED);
    out->commits = __atomic_load_n(&v->stats.commits, __ATOMIC_RELAXED);
    out->entries = __atomic_load_n(&v->stats.entries, __ATOMIC_RELAXED);
    out->body_bytes = __atomic_load_n(&v->stats.body_bytes, __ATOMIC_RELAXED);
    out->full_refusals = __atomic_load_n(&v->stats.full_refusals, __ATOMIC_RELAXED);
    out->copy_bytes = __atomic_load_n(&v->copies.sent_bytes, __ATOMIC_RELAXED);
    out->catch_up_bytes = __atomic_load_n(&v->stats.catch_up_bytes, __ATOMIC_RELAXED);
    out->log_bytes = __atomic_load_n(&v->stats.log_bytes, __ATOMIC_RELAXED);
    out->used_percent = __atomic_load_n(&v->stats.used_percent, __ATOMIC_RELAXED);
    out->logs_cut = __atomic_load_n(&v->stats.logs_cut, __ATOMIC_RELAXED);
    out->elections = __atomic_load_n(&v->stats.elections, __ATOMIC_RELAXED);
    out->messages = __atomic_load_n(&v->stats.messages, __ATOMIC_RELAXED);
    out->messages_dropped = __atomic_load_n(&v->stats.messages_dropped, __ATOMIC_RELAXED);
    out->commit_us_total = __atomic_load_n(&v->stats.commit_us_total, __ATOMIC_RELAXED);
    out->above_watermark = __atomic_load_n(&v->above_watermark, __ATOMIC_RELAXED);
}
