/* Rows that nobody needs any more are deleted: the log's head, and dead bodies. */
#include "proto/base/minmax.h"
#include "replication/group/group_run.h"

#define PURGE_INTERVAL_MS 60000 /* between walks over bodies that wait for the undelete window */
#define DRY_RUN_ROWS 2048       /* enough for several steps, so that they keep pace with the load */
#define TRIM_AHEAD_ENTRIES 32   /* a log of too many bytes loses more entries than are known beforehand */

struct cleanup_prefetch {
    struct repl_prefetch job;
    uint64_t trim_upto; /* 0: nothing is trimmed */
    bool purges;
    struct body_purge purge;
    uint64_t wall_ms;
    uint64_t retention_ms;
    size_t rows_max;
};

static void begin_purge(struct group *g)
{
    const struct body_purge from_start = BODY_PURGE_START;
    g->purge = from_start;
    g->purge_due = true;
    g->purge_at_ms = UINT64_MAX;
}

/* A finished walk sleeps until the first body may go. A body that died, or a log head that moved, may make work
 * earlier. */
void group_schedule_purge(struct group *g, bool trimmed, uint64_t wall_ms)
{
    uint64_t retention_ms = g->limits.dead_retention_ms;
    g->trim_unpurged = (g->trim_unpurged || trimmed) && !g->purge_done;
    if (g->purge_done) {
        g->purge_done = false;
        g->purge_due = false;
        g->purge_at_ms = u64_max(g->purge.due_ms, wall_ms + PURGE_INTERVAL_MS);
    }
    if (!g->kills && !trimmed) {
        return;
    }
    if (retention_ms == 0) {
        begin_purge(g);
    } else if (!g->purge_due) {
        uint64_t wait = trimmed ? PURGE_INTERVAL_MS : u64_max(retention_ms, PURGE_INTERVAL_MS);
        g->purge_at_ms = u64_min(g->purge_at_ms, wall_ms + wait);
    }
}

static enum err cleanup_dry_run(struct repl_prefetch *job, struct kv_txn *t, const struct repl_fsm *fsm)
{
    struct cleanup_prefetch *c = (struct cleanup_prefetch *)(void *)job;
    struct repl_meta m;
    size_t rows = 0;
    bool done;
    (void)fsm;
    TRY(log_meta_get(t, job->replica, &m));
    const uint64_t upto = u64_min(c->trim_upto, u64_min(m.applied, u64_minus(m.log_last, 1)));
    if (upto >= m.log_first && upto > 0) {
        TRY(log_trim(t, job->replica, &m, upto, c->rows_max, &rows));
    }
    size_t left = u64_minus(c->rows_max, rows);
    if (c->purges) {
        TRY(body_purge_step(t, job->replica, &c->purge, m.log_first, c->wall_ms, c->retention_ms, &left, &rows, &done));
    }
    job->rows = c->rows_max - left + 1; /* the last one finds the end */
    return OK;
}

size_t group_cleanup_rows(struct group *g, const struct repl_prefetcher *by, uint64_t now_ms, uint64_t wall_ms,
                          size_t rows)
{
    if (!group_may_trim(g) && !group_may_purge(g)) {
        return rows;
    }
    const struct cleanup_prefetch c = {.job = {.shard = g->shard, .replica = g->replica, .run = cleanup_dry_run},
                                       .trim_upto =
                                           group_may_trim(g) ? group_trim_target(g, now_ms) + TRIM_AHEAD_ENTRIES : 0,
                                       .purges = group_may_purge(g),
                                       .purge = g->purge,
                                       .wall_ms = wall_ms,
                                       .retention_ms = g->limits.dead_retention_ms,
                                       .rows_max = u64_max(rows, DRY_RUN_ROWS)};
    const size_t read = prefetch_pass(&g->cleanup_gate, by, &c.job, sizeof(c));
    if (read != SIZE_MAX) {
        g->cleanup_gate.rows = u64_minus(read, rows);
    }
    return u64_min(rows, read);
}

enum err group_cleanup(struct group *g, struct kv_txn *t, uint64_t now_ms, uint64_t wall_ms, size_t *rows_left,
                       bool *out_changed)
{
    bool trimmed = false;
    size_t deleted = 0;
    if (group_may_trim(g)) {
        TRY(group_trim(g, t, now_ms, rows_left, &trimmed));
    }
    if (trimmed) {
        TRY(log_meta_put(t, g->replica, &g->next));
    }
    if (group_may_purge(g) && *rows_left > 0) {
        TRY(body_purge_step(t, g->replica, &g->purge, g->next.log_first, wall_ms, g->limits.dead_retention_ms,
                            rows_left, &deleted, &g->purge_done));
    }
    *out_changed = trimmed || deleted > 0 || g->next_stats.due;
    if (!*out_changed) {
        return OK;
    }
    return group_stats_write(g, t);
}

void group_check_purge(struct group *g, uint64_t wall_ms)
{
    if (g->state == GROUP_RUNNING && !g->purge_due && wall_ms >= g->purge_at_ms) {
        begin_purge(g);
    }
}
