/* What this node keeps about a replica beside its meta row: the bytes that it takes, and whether it is backed up. */
#include "proto/base/mem.h"
#include "replication/group_run.h"
#include "replication/log/rows.h"

void group_notes_committed(struct group *g)
{
    g->notes = g->next_notes;
    __atomic_store_n(&g->bytes, usage_live_bytes(&g->notes.usage), __ATOMIC_RELEASE);
    __atomic_store_n(&g->has_bytes, g->counted, __ATOMIC_RELEASE);
}

static void end_count(struct group *g)
{
    mem_free(g->count_at);
    g->count_at = NULL;
}

enum err group_notes_load(struct group *g, struct kv_txn *t)
{
    struct repl_key backed_up = key_beside_meta(g->replica, 'k');
    struct slice row;
    end_count(g);
    g->next_notes = (struct group_notes){.due = false};
    TRY(row_optional(usage_get(t, g->replica, &g->meta, &g->next_notes.usage), &g->counted));
    group_notes_committed(g);
    return row_optional(kv_get(t, key_slice(&backed_up), &row), &g->backed_up);
}

enum err group_notes_wrote(struct group *g, const struct kv_write *w)
{
    if (g->counted ||
        (g->count_at != NULL && slice_cmp(key_without_replica(w->key), key_rest_slice(g->count_at)) < 0)) {
        return usage_wrote(&g->next_notes.usage, w, g->next.applied);
    }
    return OK;
}

enum err group_notes_write(struct group *g, struct kv_txn *t)
{
    struct repl_key backed_up = key_beside_meta(g->replica, 'k');
    if (g->next_notes.due && g->backed_up) {
        TRY(kv_put(t, key_slice(&backed_up), slice_make("", 0)));
    }
    g->next_notes.due = false;
    if (!g->counted) {
        return OK;
    }
    return usage_put(t, g->replica, &g->next, &g->next_notes.usage);
}

enum err group_notes_count(struct group *g, struct kv_txn *t, size_t *rows_left)
{
    bool begun = g->count_at != NULL;
    if (!begun && (g->count_at = mem_zalloc(sizeof(*g->count_at))) == NULL) {
        return ERR_NOMEM;
    }
    TRY(usage_count(&g->next_notes.usage, t, g->replica, g->count_at, rows_left, &g->counted));
    if (g->counted) {
        g->next_notes.due = g->next_notes.due || begun; /* what one step counts is not worth a commit */
        end_count(g);
    }
    group_notes_committed(g);
    return OK;
}

void group_notes_backed_up(struct group *g)
{
    if (!g->backed_up && g->limits.sole_until_backup) {
        g->backed_up = true;
        g->notes.due = g->next_notes.due = true;
    }
}
