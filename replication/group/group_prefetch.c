#include "replication/group/group_prefetch.h"

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "replication/group/group_run.h"
#include "replication/log/key.h"
#include "replication/log/rows.h"

#define JOB_ENTRIES_MAX 64
/* A follower with more entries that are not applied stops waiting. It would take long to serve if it came to lead. */
#define WAITING_ENTRIES_MAX 1024

struct entries_prefetch {
    struct repl_prefetch job;
    uint64_t first;
    uint64_t last;
};

/* --- gates --- */

size_t prefetch_pass(struct prefetch_gate *gate, const struct repl_prefetcher *by, const struct repl_prefetch *job,
                     size_t bytes)
{
    const size_t rows = gate->rows;
    gate->rows = 0;
    if (gate->job != NULL || rows != 0) {
        return rows;
    }
    if (by->submit == NULL || (by->is_warm && !job->is_scan) || (gate->job = mem_alloc(bytes)) == NULL) {
        return SIZE_MAX;
    }
    memcpy(gate->job, job, bytes);
    gate->job->gate = gate;
    by->submit(by->ctx, gate->job);
    return 0;
}

void prefetch_end(struct repl_prefetch *job)
{
    if (job->gate != NULL) {
        *job->gate = (struct prefetch_gate){.rows = job->rows == 0 ? SIZE_MAX : job->rows};
    }
    mem_free(job);
}

void prefetch_gate_fini(struct prefetch_gate *gate)
{
    if (gate->job != NULL) {
        gate->job->gate = NULL;
    }
}

/* --- entries --- */

/* Counting the bytes of a body that dies reads its rows. */
static enum err usage_dry_run(void *ctx, const struct kv_write *w)
{
    return usage_wrote(ctx, w, UINT64_MAX);
}

static enum err entry_dry_run(const struct repl_fsm *fsm, uint32_t replica, struct kv_txn *t,
                              const struct log_entry *entry)
{
    struct kv_tracker tracker;
    struct usage usage = {.state = 0};
    struct group_slot slot;
    buf_init(&slot.result, REPL_RESULT_BYTES_MAX);
    const enum err e = group_entry_run(fsm, replica, kv_tracker_init(&tracker, t, usage_dry_run, &usage), entry, &slot);
    buf_fini(&slot.result);
    return e;
}

/* Of the rows of the entry and its body only the places are read. */
enum err repl_prefetch_proposal(struct proposal *p, uint32_t replica, struct kv_txn *dry_run,
                                const struct repl_fsm *fsm)
{
    struct repl_meta m;
    struct repl_entry entry;
    struct slice row;
    bool found;
    TRY(log_meta_get(dry_run, replica, &m));
    group_entry_of(p, m.log_last + 1, m.term, &entry);
    const struct repl_key in_log = key_index(replica, 'L', entry.head.index);
    TRY(row_optional(kv_get(dry_run, repl_key_slice(&in_log), &row), &found));
    if (p->body.n > 0) {
        const struct repl_key body = key_index(replica, 'B', entry.head.index);
        TRY(row_optional(kv_get(dry_run, repl_key_slice(&body), &row), &found));
    }
    return entry_dry_run(fsm, replica, dry_run, &entry.head);
}

static enum err entries_dry_run(struct repl_prefetch *job, struct kv_txn *t, const struct repl_fsm *fsm)
{
    const struct entries_prefetch *e = (const struct entries_prefetch *)(void *)job;
    struct repl_meta m;
    SCOPED_BUF(scratch, REPL_ENTRY_BYTES_MAX);
    TRY(log_meta_get(t, job->replica, &m));
    for (uint64_t index = u64_max(e->first, m.applied + 1); index <= e->last; index++) {
        struct log_entry entry;
        TRY(log_entry_get(t, job->replica, index, &entry, &scratch));
        TRY(entry_dry_run(fsm, job->replica, t, &entry));
    }
    return OK;
}

/* A leader's entries had their dry runs as proposals. */
void group_prefetch_entries(struct group *g, const struct repl_prefetcher *by)
{
    if (g->apply_gate.rows != 0) {
        g->apply_gate.rows = 0;
        g->prefetched = g->prefetching;
    }
    g->holds_apply = by->submit != NULL && !by->is_warm && !raft_driver_leads(g->raft);
    const uint64_t first = u64_max(g->prefetched, g->meta.applied) + 1;
    if (!g->holds_apply || g->apply_gate.job != NULL || first > g->meta.log_last) {
        return;
    }
    g->prefetching = u64_min(g->meta.log_last, first + JOB_ENTRIES_MAX - 1);
    const struct entries_prefetch e = {
        {.shard = g->shard, .replica = g->replica, .is_urgent = true, .run = entries_dry_run}, first, g->prefetching};
    g->holds_apply = prefetch_pass(&g->apply_gate, by, &e.job, sizeof(e)) == 0;
}

uint64_t group_prefetched_index(const struct group *g)
{
    if (!g->holds_apply) {
        return UINT64_MAX;
    }
    return u64_max(g->prefetched, u64_minus(g->meta.log_last, WAITING_ENTRIES_MAX));
}
