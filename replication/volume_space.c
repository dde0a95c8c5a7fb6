/* Free space in the store: what replicas take of it, the watermark, and what is deleted before that is reached.
 *
 * Usable space is the free space above the reserve and a margin. All logs together, with the dead bodies that they
 * keep, take no more than the usable space that is left beside them. So they shrink as the store fills, and are gone
 * before the reserve is touched. */
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "replication/volume_run.h"

#define CHECK_MS 1000
#define CHECK_BYTES ((uint64_t)8 << 20)   /* or when so much is written */
#define MARGIN_BYTES ((uint64_t)64 << 20) /* deleted rows are free only a moment later */
#define COUNT_ROWS 8192                   /* a step, */
#define COUNT_MS 10                       /* and the pause after it */
#define PARTIAL_MS 3600000                /* the rows of an unfinished copy wait so long for the next one, */
#define PARTIAL_FULL_MS 60000             /* or so long when there is no room */

struct space {
    uint64_t used_bytes;
    uint64_t free_bytes;
    uint64_t margin_bytes;
    int64_t bytes; /* below 0: the margin is touched */
};

struct count_prefetch {
    struct repl_prefetch job;
    struct key_rest from;
    struct slice end; /* a constant */
};

/* --- counting --- */

static enum err count_dry_run(struct repl_prefetch *job, struct kv_txn *t, const struct repl_fsm *fsm)
{
    const struct count_prefetch *c = (const struct count_prefetch *)(void *)job;
    (void)fsm;
    return usage_count_load(t, job->replica, c->from, c->end, COUNT_ROWS);
}

/* Whether the pages for the next step of the first group in the list are in memory. */
static bool count_is_loaded(struct volume *v)
{
    const struct group *g = LIST_ENTRY(v->counting.next, struct group, count);
    struct count_prefetch c = {.job = {.shard = g->shard, .replica = g->replica, .is_scan = true, .run = count_dry_run},
                               .end = group_count_end(g)};
    if (g->count_at != NULL) {
        c.from = *g->count_at;
    }
    if (v->count_gate.job == NULL && v->count_replica != g->replica) {
        v->count_gate.rows = 0;
        v->count_replica = g->replica;
    }
    return prefetch_pass(&v->count_gate, &v->prefetcher, &c.job, sizeof(c)) != 0;
}

static enum err count_rows(struct volume *v, size_t *rows_left)
{
    while (*rows_left > 0 && !list_empty(&v->counting) && count_is_loaded(v)) {
        struct kv_txn *t;
        TRY(volume_reader(v, &t));
        struct group *g = LIST_ENTRY(list_pop_front(&v->counting), struct group, count);
        (void)kv_checked_skip(t, DAMAGE_WAITING);
        enum err e = group_stats_count(g, t, rows_left);
        (void)kv_checked_skip(t, DAMAGE_REPAIRING);
        if (e == ERR_CORRUPT && v->health.store != NULL && damage_nth(volume_damage(v), 0) != NULL) {
            list_push_back(&v->counting, &g->count);
        } else if (e == ERR_CORRUPT) {
            volume_quarantine(v, g, e);
        } else if (!g->counted) {
            list_push_front(&v->counting, &g->count);
        }
        TRY(e);
        volume_cleanup(v, g);
    }
    return OK;
}

static void count_step(struct volume *v, uint64_t now_ms)
{
    size_t rows_left = COUNT_ROWS;
    const enum err e = count_rows(v, &rows_left);
    v->count_fails = e != OK || (v->count_fails && rows_left == COUNT_ROWS && v->count_gate.job != NULL);
    v->count_at_ms = now_ms + (e != OK ? VOLUME_RETRY_MS : COUNT_MS * (COUNT_ROWS - rows_left) / COUNT_ROWS);
}

/* --- the watermark --- */

static struct space measure_space(struct volume *v)
{
    struct kv_stat st;
    kv_stat(v->cfg.kv, &st);
    uint64_t growable = u64_minus(st.map_bytes, st.file_bytes);
    if (v->cfg.disk_free != NULL) {
        growable = u64_min(growable, v->cfg.disk_free(v->cfg.disk_ctx));
    }
    struct space r = {.used_bytes = st.used_bytes, .free_bytes = growable + u64_minus(st.file_bytes, st.used_bytes)};
    r.margin_bytes = u64_min(MARGIN_BYTES, (st.used_bytes + r.free_bytes) / 8) + v->cfg.reserve_bytes / 4;
    r.bytes = (int64_t)(r.free_bytes - v->cfg.reserve_bytes - r.margin_bytes);
    return r;
}

static void set_watermark(struct volume *v, const struct space *r)
{
    bool above = r->free_bytes < v->cfg.reserve_bytes;
    if (above != v->above_watermark) {
        log_warn("volume.watermark",
                 above ? "the disk is nearly full; writes that need more space are refused"
                       : "the disk has enough free space again",
                 LOG_U64("reserve_bytes", v->cfg.reserve_bytes));
    }
    __atomic_store_n(&v->above_watermark, above, __ATOMIC_RELAXED);
}

/* --- logs --- */

/* What the logs take beyond `each`. */
static uint64_t logs_beyond(const struct volume *v, uint64_t each)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < v->n_groups; i++) {
        bytes += u64_minus(usage_log_bytes(&v->groups[i]->stats.usage), each);
    }
    return bytes;
}

/* What each log may take, so that the largest ones give way. Up to the watermark short logs stay, or a follower that
 * misses a second would need a copy. UINT64_MAX: there is room for all. */
static uint64_t space_of_each(const struct volume *v, const struct space *r, uint64_t logs_bytes)
{
    if (v->n_groups == 0 || (int64_t)logs_bytes <= r->bytes) {
        return UINT64_MAX;
    }
    uint64_t excess = (uint64_t)((int64_t)logs_bytes - r->bytes) / 2; /* what they give is room again */
    uint64_t low = v->above_watermark ? 0 : r->margin_bytes / 4 / v->n_groups;
    for (uint64_t high = logs_bytes; low + high / 64 + 1 < high;) {
        uint64_t middle = low + (high - low) / 2;
        if (logs_beyond(v, middle) >= excess) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return low;
}

void volume_logs_pin(struct volume *v, uint64_t until_ms)
{
    __atomic_store_n(&v->pinned_until_ms, until_ms, __ATOMIC_RELAXED);
}

static void check_pin(struct volume *v, uint64_t now_ms)
{
    const bool pinned = now_ms < __atomic_load_n(&v->pinned_until_ms, __ATOMIC_RELAXED);
    if (pinned == v->limits.pinned) {
        return;
    }
    v->limits.pinned = pinned;
    for (size_t i = 0; i < v->n_groups; i++) {
        v->groups[i]->limits.pinned = pinned;
    }
    v->space_at_ms = now_ms;
}

/* The log may also have been kept for a follower that has caught up since, or that does not answer any more. */
static void check_log(struct volume *v, struct group *g, const struct turn *turn)
{
    struct kv_txn *t;
    if (group_age_is_due(g, turn->wall_ms) && volume_reader(v, &t) == OK) {
        enum err ignored = group_check_age(g, t, turn->wall_ms);
        (void)ignored; /* it is still due at the next look */
    }
    group_check_trim(g, turn->now_ms);
    volume_cleanup(v, g);
    volume_catch_up_forget(g, u64_minus(turn->now_ms, g->limits.election_ms));
}

/* --- copies --- */

/* The copy will be about as large as the replica that it replaces. */
static void check_copy(struct volume *v, struct group *g, const struct space *r, uint64_t now_ms)
{
    if (g->copy_in != NULL) {
        g->partial_ms = now_ms;
        if (r->bytes <= (int64_t)u64_minus(usage_live_bytes(&g->stats.usage), copy_in_bytes(g))) {
            volume_leave_stale(v, g);
        }
    } else if (group_is_alone(g) || now_ms > g->partial_ms + (r->bytes > 0 ? PARTIAL_MS : PARTIAL_FULL_MS)) {
        volume_drop_partial(v, g);
    }
}

/* --- the look --- */

static void check_space(struct volume *v, const struct turn *turn)
{
    struct space r = measure_space(v);
    set_watermark(v, &r);
    v->free_bytes = r.free_bytes;
    uint64_t logs_bytes = logs_beyond(v, 0);
    uint64_t each = space_of_each(v, &r, logs_bytes);
    __atomic_store_n(&v->stats.log_bytes, logs_bytes, __ATOMIC_RELAXED);
    const uint64_t all_bytes = r.used_bytes + u64_minus(r.free_bytes, v->cfg.reserve_bytes);
    const uint64_t percent = u64_minus(r.used_bytes, logs_bytes) / (all_bytes / 100 + 1);
    __atomic_store_n(&v->stats.used_percent, (uint32_t)percent, __ATOMIC_RELAXED);
    __atomic_store_n(&v->stats.logs_cut, each != UINT64_MAX, __ATOMIC_RELAXED);
    for (size_t i = 0; i < v->n_groups && !v->dead; i++) {
        struct group *g = v->groups[i];
        g->log_space = each;
        v->free_bytes = u64_minus(v->free_bytes, g->pending_bytes + g->copied_bytes);
        if (g->state == GROUP_RUNNING) {
            check_log(v, g, turn);
            check_copy(v, g, &r, turn->now_ms);
        }
    }
}

void volume_space_check(struct volume *v, const struct turn *turn)
{
    uint64_t check_bytes = v->cfg.reserve_bytes == 0 ? CHECK_BYTES : u64_min(CHECK_BYTES, v->cfg.reserve_bytes / 4);
    check_pin(v, turn->now_ms);
    if (!list_empty(&v->counting) && turn->now_ms >= v->count_at_ms) {
        count_step(v, turn->now_ms);
    }
    if (turn->now_ms >= v->space_at_ms || v->bytes_since_check >= check_bytes) {
        v->space_at_ms = turn->now_ms + CHECK_MS;
        v->bytes_since_check = 0;
        check_space(v, turn);
    }
}

uint64_t volume_space_wait_ms(const struct volume *v, const struct turn *turn)
{
    if (!list_empty(&v->counting) && v->count_gate.job == NULL) {
        return u64_minus(v->count_at_ms, turn->now_ms);
    }
    if (v->limits.log_age_ms != 0) {
        return u64_max(u64_minus(v->space_at_ms, turn->now_ms), v->limits.log_age_ms / GROUP_AGE_STEPS);
    }
    return UINT64_MAX;
}
