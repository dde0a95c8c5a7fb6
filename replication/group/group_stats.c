/* What this node keeps about a replica beside its meta row: the bytes that it takes, and whether it is backed up. */
#include "proto/base/mem.h"
#include "replication/group/group_run.h"
#include "replication/log/rows.h"

void group_stats_committed(struct group *g)
{
    g->stats = g->next_stats;
    __atomic_store_n(&g->bytes, usage_live_bytes(&g->stats.usage), __ATOMIC_RELEASE);
    __atomic_store_n(&g->has_bytes, g->counted, __ATOMIC_RELEASE);
}

static void end_count(struct group *g)
{
    mem_free(g->count_at);
    g->count_at = NULL;
    g->counts_only_dead = false;
}

void group_stats_recount(struct group *g)
{
    end_count(g);
    g->counted = false;
}

/* A copy has counted all rows as it wrote them. Only the bytes of the dead bodies among them are still unknown. */
static void take_copy_usage(struct group *g)
{
    if (!g->counted && g->copy_counted == g->replica && (g->count_at = mem_alloc(sizeof(*g->count_at))) != NULL) {
        key_rest_set(g->count_at, slice_make("Q", 1));
        g->counts_only_dead = true;
        g->next_stats.usage = g->copy_usage;
    }
    if (g->copy_counted == g->replica) {
        g->copy_counted = 0; /* Writes will make it out of date. */
    }
}

enum err group_stats_load(struct group *g, struct kv_txn *t)
{
    struct repl_key backed_up = key_beside_meta(g->replica, 'k');
    struct slice row;
    end_count(g);
    g->next_stats = (struct group_stats){.due = false};
    TRY(row_optional(usage_get(t, g->replica, &g->meta, &g->next_stats.usage), &g->counted));
    g->counted = g->counted && (g->next_stats.usage.has_digest || g->health.store == NULL);
    take_copy_usage(g);
    g->next_stats.usage.has_digest = g->health.store != NULL;
    group_stats_committed(g);
    return row_optional(kv_get(t, repl_key_slice(&backed_up), &row), &g->backed_up);
}

enum err group_stats_wrote(struct group *g, const struct kv_write *w)
{
    if (usage_is_dropped_by(w)) {
        group_stats_recount(g);
    }
    group_digest_wrote(g, w->key);
    if (group_counts_row(g, w->key)) {
        return usage_wrote(&g->next_stats.usage, w, g->next.applied);
    }
    return OK;
}

enum err group_stats_write(struct group *g, struct kv_txn *t)
{
    struct repl_key backed_up = key_beside_meta(g->replica, 'k');
    if (g->next_stats.due && g->backed_up) {
        TRY(kv_put(t, repl_key_slice(&backed_up), slice_make("", 0)));
    }
    g->next_stats.due = false;
    if (!g->counted) {
        return OK;
    }
    return usage_put(t, g->replica, &g->next, &g->next_stats.usage);
}

enum err group_stats_count(struct group *g, struct kv_txn *t, size_t *rows_left)
{
    bool begun = g->count_at != NULL;
    if (!begun && (g->count_at = mem_zalloc(sizeof(*g->count_at))) == NULL) {
        return ERR_NOMEM;
    }
    if (!begun) {
        g->stats.usage = g->next_stats.usage = (struct usage){.has_digest = g->health.store != NULL};
    }
    TRY(usage_count(&g->next_stats.usage, t, g->replica, g->count_at, group_count_end(g), rows_left, &g->counted));
    if (g->counted) {
        g->next_stats.due = g->next_stats.due || begun; /* what one step counts is not worth a commit */
        end_count(g);
    }
    group_stats_committed(g);
    return OK;
}

void group_stats_backed_up(struct group *g)
{
    if (!g->backed_up && g->limits.sole_until_backup) {
        g->backed_up = true;
        g->stats.due = g->next_stats.due = true;
    }
}
