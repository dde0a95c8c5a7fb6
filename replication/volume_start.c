/* Replicas that do not run: after one failed, and before it starts. One transaction raises the terms of all, then raft
 * starts on what is durable. */
#include "proto/base/bytes.h"
#include "proto/base/fault.h"
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "replication/log/replicas.h"
#include "replication/volume_run.h"

#define RECOVERING_MAX 8 /* groups whose backlog is applied in one transaction, each at most its share of the bytes */

/* *out_bad: the group whose rows failed. */
static enum err write_starts(struct volume *v, struct kv_txn *t, struct group **out_bad)
{
    size_t entries_left = VOLUME_TURN_ENTRIES_MAX;
    unsigned recovering = 0;
    LIST_FOREACH (it, &v->starting) {
        struct group *g = LIST_ENTRY(it, struct group, start);
        if (g->state != GROUP_LOADED) {
            continue;
        }
        uint64_t backlog = g->meta.log_last - g->meta.applied;
        recovering += backlog > 0;
        if (entries_left == 0 || recovering > RECOVERING_MAX) {
            break;
        }
        struct kv_tracker tracker;
        enum err e = group_start_write(g, volume_watch(g, &tracker, t), entries_left,
                                       VOLUME_TURN_BYTES_MAX / RECOVERING_MAX, &v->scratch);
        if (e != OK) {
            *out_bad = g;
            return e;
        }
        list_push_back(&v->batch, &g->batch);
        entries_left = u64_minus(entries_left, backlog + 1);
    }
    if (!v->row_dirty) {
        return OK;
    }
    return replicas_next_put(t, v->next_replica);
}

static void starts_committed(struct volume *v)
{
    v->row_dirty = false;
    for (struct list *it = list_pop_front(&v->batch); it != NULL; it = list_pop_front(&v->batch)) {
        group_start_committed(LIST_ENTRY(it, struct group, batch));
    }
}

static enum err write_and_commit(struct volume *v, struct group **out_bad)
{
    SCOPED_TXN(t);
    TRY(kv_begin(v->cfg.kv, true, &t));
    TRY(write_starts(v, t, out_bad));
    fault_pass(FAULT_START_BEFORE);
    TRY(kv_commit(kv_txn_take(&t)));
    fault_pass(FAULT_START_AFTER);
    volume_count(&v->stats.commits, 1);
    return OK;
}

static enum err commit_starts(struct volume *v)
{
    struct group *bad = NULL;
    enum err e = write_and_commit(v, &bad);
    if (e == OK) {
        starts_committed(v);
        return OK;
    }
    if (bad != NULL) {
        group_aborted(bad);
    }
    volume_abort_batch(v);
    if (e == ERR_CORRUPT && bad != NULL) {
        volume_quarantine(v, bad, e);
        return OK;
    }
    return e;
}

/* What is durable starts to run. */
static enum err run_group(struct volume *v, struct group *g, struct kv_txn *t, uint64_t now_ms)
{
    struct raft_driver_update u;
    enum err e = group_start_raft(g, t, now_ms, (unsigned)rng_u64(v->cfg.rng), &u);
    if (e == ERR_CORRUPT) {
        volume_quarantine(v, g, e);
        return OK;
    }
    if (e != OK) {
        return e;
    }
    list_remove(&g->start);
    list_push_back(&v->cleanup, &g->cleanup);
    if (!g->counted) {
        list_push_back(&v->counting, &g->count);
    }
    g->partial_ms = now_ms;
    v->grid_ms = u64_min(v->grid_ms, now_ms);
    volume_step_started(v, g, &u, now_ms);
    return OK;
}

static enum err run_durable(struct volume *v, uint64_t now_ms)
{
    SCOPED_TXN(t);
    TRY(kv_begin(v->cfg.kv, false, &t));
    LIST_FOREACH_SAFE (it, &v->starting) {
        struct group *g = LIST_ENTRY(it, struct group, start);
        if (g->state == GROUP_DURABLE) {
            TRY(run_group(v, g, t, now_ms));
        }
    }
    return OK;
}

static bool has_loaded(const struct volume *v)
{
    LIST_FOREACH (it, &v->starting) {
        if (LIST_ENTRY(it, struct group, start)->state == GROUP_LOADED) {
            return true;
        }
    }
    return false;
}

static void start_failed(struct volume *v, enum err e, uint64_t now_ms)
{
    log_error("volume.start", "cannot start the replicas; retrying", LOG_ERR(e));
    v->pause_until_ms = now_ms + VOLUME_RETRY_MS;
    LIST_FOREACH (it, &v->starting) {
        volume_fail_waiting(LIST_ENTRY(it, struct group, start), ERR_UNAVAILABLE);
    }
}

static enum err start_groups(struct volume *v, uint64_t now_ms)
{
    if (has_loaded(v)) {
        TRY(commit_starts(v));
    }
    return run_durable(v, now_ms);
}

void volume_start_groups(struct volume *v, uint64_t now_ms)
{
    if (now_ms < v->pause_until_ms) {
        return;
    }
    enum err e = start_groups(v, now_ms);
    if (e == ERR_IO) {
        v->dead = true;
    } else if (e != OK) {
        start_failed(v, e, now_ms);
    }
}
