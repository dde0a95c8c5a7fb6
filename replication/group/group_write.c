/* A group of one server: its part of the turn's transaction. What became of a transaction, for every group. */
#include "proto/base/assert.h"
#include "proto/base/minmax.h"
#include "replication/group/group_run.h"

size_t group_collect(struct group *g, size_t entries_max, size_t bytes_max)
{
    size_t bytes = 0;
    size_t n = 0;
    ASSERT(g->state == GROUP_RUNNING);
    entries_max = u64_min(entries_max, GROUP_TURN_ENTRIES_MAX);
    for (const struct proposal *p = g->waiting.first; p != NULL && n < entries_max; p = proposal_next(p)) {
        size_t cost = group_cost(p);
        if (bytes + cost > bytes_max) {
            break;
        }
        bytes += cost;
        n++;
    }
    g->taken = n;
    return bytes;
}

enum err group_write(struct group *g, struct kv_txn *t, struct group_slot *slots)
{
    struct proposal *p = g->waiting.first;
    ASSERT(g->state == GROUP_RUNNING && raft_driver_is_sole(g->raft));
    ASSERT(raft_driver_last_index(g->raft) == g->meta.log_last && g->meta.last_term == g->meta.term);
    g->appended = 0;
    for (size_t i = 0; i < g->taken; i++, p = proposal_next(p)) {
        struct repl_entry entry;
        group_entry_of(p, g->next.log_last + 1, g->next.term, &entry);
        TRY(group_append(g, t, &entry));
        TRY(group_apply(g, t, &entry.head, &slots[i]));
        g->appended++;
    }
    if (g->appended == 0) {
        return OK;
    }
    return log_meta_put(t, g->replica, &g->next);
}

static void notify_compacted(struct group *g, uint64_t now_ms)
{
    if (g->next.snapshot_index > g->meta.snapshot_index) {
        enum err e = raft_driver_compact(g->raft, now_ms, g->next.snapshot_index, g->next.snapshot_term,
                                         g->next.snapshot_configuration);
        ASSERT(e == OK);
    }
}

void group_committed(struct group *g, uint64_t now_ms, uint64_t wall_ms)
{
    bool trimmed = g->next.log_first > g->meta.log_first;
    if (g->appended > 0) {
        enum err e = raft_driver_append(g->raft, now_ms, g->meta.log_last + 1, g->appended);
        ASSERT(e == OK); /* nothing to allocate: the term's range exists since the barrier */
    }
    notify_compacted(g, now_ms);
    g->meta = g->next;
    group_stats_committed(g);
    g->appended = 0;
    g->taken = 0;
    g->applied_now = 0;
    group_schedule_purge(g, trimmed, wall_ms);
    group_check_trim(g, now_ms);
    g->kills = false;
    group_publish(g);
    group_notify_committed(g);
}

void group_aborted(struct group *g)
{
    g->next = g->meta;
    g->next_stats = g->stats;
    g->appended = 0;
    g->taken = 0;
    g->applied_now = 0;
    g->written = 0;
    g->wrote_state = false;
    g->answers = 0;
    g->change_index = 0;
    g->kills = false;
    g->purge_done = false;
    if (g->applied_any && g->fsm.aborted != NULL) {
        g->fsm.aborted(g->fsm.ctx);
    }
    g->applied_any = false;
}
