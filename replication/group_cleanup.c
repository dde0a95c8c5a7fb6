/* Rows that nobody needs any more are deleted: the log's head, and dead bodies. */
#include "proto/base/minmax.h"
#include "replication/group_run.h"

#define PURGE_INTERVAL_MS 60000 /* between walks over bodies that wait for the undelete window */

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
