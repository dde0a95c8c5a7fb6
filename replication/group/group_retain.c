/* How much of the log is kept: by entries, bytes, age and the free space in the store, and longer for followers that
 * can still catch up with it. While a backup pins the logs, only the free space counts. */
#include "proto/base/minmax.h"
#include "replication/group/group_run.h"
#include "replication/log/rows.h"
#include "replication/log/time_index.h"

#define RETAIN_FACTOR 4 /* the limits count so many times while a follower or a copy needs the entries */
#define RETAIN_BYTES ((uint64_t)32 << 20) /* so much of what they need stays though room is short */
#define GRACE_MS 300000                   /* after a start nothing is too old: the others may have been down as well */
#define SILENCE_MS 10000                  /* the log is not kept for a follower that has been silent for longer */

static bool has_sole_limits(const struct group *g)
{
    const bool has_backup = g->backed_up || g->limits.continues_backup;
    return g->limits.short_logs || (group_is_alone(g) && !(g->limits.sole_until_backup && has_backup));
}

static uint64_t entries_max(const struct group *g)
{
    return has_sole_limits(g) ? g->limits.sole_entries_max : g->limits.log_entries_max;
}

static uint64_t bytes_max(const struct group *g)
{
    return has_sole_limits(g) ? g->limits.sole_bytes_max : g->limits.log_bytes_max;
}

static uint64_t entries_of(const struct group *g)
{
    return g->next.log_last - g->next.log_first + 1;
}

/* The first entry of the log that the receiver of a copy will need after it. UINT64_MAX: none. */
static uint64_t copies_want(const struct group *g)
{
    uint64_t wanted = UINT64_MAX;
    LIST_FOREACH (it, &g->copies) {
        uint64_t index = LIST_ENTRY(it, const struct group_copy, list)->index;
        if (index != 0 && index + 1 >= g->next.log_first) {
            wanted = u64_min(wanted, index + 1);
        }
    }
    return wanted;
}

/* The first entry that somebody waits for. UINT64_MAX: nobody does. */
static uint64_t wanted_from(struct group *g, uint64_t now_ms)
{
    if (group_is_alone(g)) {
        return UINT64_MAX;
    }
    uint64_t follower = raft_driver_wanted(g->raft, u64_minus(now_ms, SILENCE_MS), g->next.log_first);
    return u64_min(copies_want(g), follower);
}

/* The last entry that goes if the log may have `times` its limits; 0: none. */
static uint64_t too_much(const struct group *g, uint64_t times)
{
    if (g->limits.pinned) {
        return 0;
    }
    if (entries_of(g) / times > entries_max(g)) {
        return g->next.log_last - times * entries_max(g);
    }
    if (g->next.log_bytes / times > bytes_max(g)) {
        uint64_t excess = g->next.log_bytes - times * bytes_max(g);
        return g->next.log_first + excess / REPL_ENTRY_BYTES_MAX; /* at least so many: the sizes are in the rows */
    }
    return 0;
}

/* The last entry that goes to make room; 0: none. Which entries keep dead bodies is not known, so this takes the share
 * that is too much, and the next share once their dead bodies are deleted. */
static uint64_t in_the_way(const struct group *g)
{
    uint64_t bytes = usage_log_bytes(&g->stats.usage);
    if (bytes <= g->log_space || g->trim_unpurged) {
        return 0;
    }
    uint64_t entry_bytes = bytes / (g->meta.log_last + 2 - g->meta.log_first) + 1;
    return g->meta.log_first + (bytes - g->log_space) / entry_bytes;
}

/* --- age --- */

static bool knows_age(const struct group *g)
{
    return g->limits.log_age_ms != 0 && (!group_is_alone(g) || g->limits.sole_until_backup);
}

static uint64_t step_ms(const struct group *g)
{
    return g->limits.log_age_ms / GROUP_AGE_STEPS;
}

/* When the last entry that a timestamp covers is too old. */
static uint64_t expiry_ms(const struct group *g, uint64_t timestamp_ms)
{
    return timestamp_ms + step_ms(g) + g->limits.log_age_ms;
}

enum err group_timestamp_appended(struct group *g, struct kv_txn *t, uint64_t first, uint64_t wall_ms)
{
    uint64_t *timestamp_ms = &g->next_stats.timestamp_ms;
    if (!knows_age(g) || (*timestamp_ms != 0 && wall_ms >= *timestamp_ms && wall_ms <= *timestamp_ms + step_ms(g))) {
        return OK;
    }
    *timestamp_ms = wall_ms;
    g->age_at_ms = u64_min(g->age_at_ms, expiry_ms(g, wall_ms));
    return log_time_put(t, g->replica, (struct log_time){.index = first, .wall_ms = wall_ms});
}

bool group_age_is_due(struct group *g, uint64_t wall_ms)
{
    if (g->age_at_ms == 0) {
        g->started_ms = wall_ms;
        g->age_at_ms = wall_ms + u64_min(step_ms(g), GRACE_MS);
    }
    return knows_age(g) && wall_ms >= g->age_at_ms;
}

/* A time far ahead is from a clock that was wrong, and must not keep the log for ever. */
static bool is_too_old(const struct group *g, uint64_t timestamp_ms, uint64_t wall_ms)
{
    return timestamp_ms > expiry_ms(g, wall_ms) || wall_ms >= expiry_ms(g, timestamp_ms);
}

/* Entries before the first timestamp go with it. A log without timestamps is as old as the start. */
enum err group_check_age(struct group *g, struct kv_txn *t, uint64_t wall_ms)
{
    struct log_time timestamp = {.wall_ms = g->started_ms};
    bool found;
    TRY(row_optional(log_time_from(t, g->replica, 0, &timestamp), &found));
    while (is_too_old(g, timestamp.wall_ms, wall_ms)) {
        TRY(row_optional(log_time_from(t, g->replica, timestamp.index + 1, &timestamp), &found));
        if (!found) {
            g->aged = g->meta.log_last;
            g->age_at_ms = UINT64_MAX;
            return OK;
        }
        g->aged = u64_min(timestamp.index - 1, g->meta.log_last);
    }
    g->age_at_ms = expiry_ms(g, timestamp.wall_ms);
    return OK;
}

/* --- the head --- */

/* The last entry that goes. The log's last entry stays, and so does what is not applied. A change of the configuration
 * that this transaction applies stays until raft has heard of it. */
static uint64_t trim_target(const struct group *g, uint64_t wanted)
{
    uint64_t applied = g->change_index != 0 ? g->meta.applied : g->next.applied;
    if (g->health.told_commit != 0) {
        applied = u64_min(applied, raft_driver_commit_index(g->raft)); /* raft may not know of the rest yet */
    }
    uint64_t target = u64_max(u64_max(too_much(g, 1), g->limits.pinned ? 0 : g->aged), in_the_way(g));
    if (target >= wanted) {
        target = u64_max(too_much(g, RETAIN_FACTOR), wanted - 1);
    }
    if (wanted == g->meta.log_first && g->meta.log_bytes > RETAIN_BYTES) {
        target = u64_max(target, in_the_way(g));
    }
    target = u64_max(target, g->health.trim_upto);
    return u64_min(target, u64_min(applied, u64_minus(g->next.log_last, 1)));
}

uint64_t group_trim_target(struct group *g, uint64_t now_ms)
{
    return trim_target(g, wanted_from(g, now_ms));
}

void group_check_trim(struct group *g, uint64_t now_ms)
{
    uint64_t entries = entries_of(g);
    uint64_t max = entries_max(g);
    bool idle = g->meta.applied <= g->meta.log_first; /* nothing that could go */
    bool due = !idle && (entries > max + max / 4 || (g->meta.log_bytes > bytes_max(g) && entries > 1) ||
                         (g->trim_due && entries > max) || g->aged >= g->meta.log_first || in_the_way(g) != 0 ||
                         g->health.trim_upto >= g->meta.log_first);
    g->trim_due = due && group_trim_target(g, now_ms) >= g->meta.log_first;
}

enum err group_trim(struct group *g, struct kv_txn *t, uint64_t now_ms, size_t *rows_left, bool *out_changed)
{
    uint64_t wanted = wanted_from(g, now_ms);
    while (*rows_left > 0) {
        size_t rows = 0;
        uint64_t target = trim_target(g, wanted);
        if (target < g->next.log_first) {
            break;
        }
        TRY(log_trim(t, g->replica, &g->next, target, *rows_left, &rows));
        *rows_left = u64_minus(*rows_left, rows);
        *out_changed = true;
    }
    if (g->aged == 0 && g->next_stats.timestamp_ms == 0) {
        return OK;
    }
    return log_times_trim(t, g->replica, g->next.log_first);
}
