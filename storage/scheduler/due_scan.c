/* Finds the sites with due parcels that no event has named: when the node comes to lead, and when retries fall due. It
 * scans the index with one seek for each site, however much waits there. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/scheduler/scheduler_internal.h"
#include "storage/scheduler/rows.h"

#define STEP_SITES 64
/* A scan is followed by a pause that grows with it, up to a tenth of the lease. Retries are at most that late. */
#define PAUSE_MS_PER_SITE 10
#define PAUSE_LEASE_DIVISOR 10

static uint64_t due_scan_due_ms(const struct scheduler *sched, const struct scheduler_shard *sh)
{
    const struct due_scan *f = &sh->due_scan;
    uint64_t due_ms = 0;
    if (sched->n_owners + sched->n_owners_local == 0) {
        return SCHEDULER_NEVER;
    }
    if (!f->scanning) {
        due_ms = u64_max(f->not_before_ms, host_mono_ms(sched, f->due_wall_ms));
    }
    if (sched->n_backlogs >= sched->host.backlogs_max) {
        return u64_max(due_ms, sched->filled_ms + sched->lease_ms / PAUSE_LEASE_DIVISOR);
    }
    return due_ms;
}

/* Memory has long been full of backlogs that do not move. Scans resume where they stand, so other sites come in. */
static void backlogs_refill(struct scheduler *sched)
{
    for (uint32_t i = 0; i < sched->n_shards; i++) {
        backlog_free_ordinary(sched, &sched->shards[i]);
        due_scan_expect(&sched->shards[i], 0);
    }
    sched->filled_ms = sched->now.mono_ms;
}

/* ERR_NOTFOUND: the scan is over. */
static enum err sites_find(struct scheduler *sched, struct scheduler_shard *sh, const struct store *s)
{
    struct due_scan *f = &sh->due_scan;
    SCOPED(scan_close) struct scan index = {.c = NULL};
    bool stopped;
    TRY(rows_stopped(s, &stopped));
    if (stopped) {
        return ERR_NOTFOUND;
    }
    TRY(queue_index_open(&index, s));
    for (uint32_t i = 0; i < STEP_SITES; i++) {
        const struct queue_index_entry behind = {.site = f->last_site, .subqueue = UINT8_MAX};
        struct queue_index_entry first;
        TRY(queue_index_seek(&index, &behind, &first));
        if (first.due_ms > sched->now.wall_ms) {
            due_scan_expect(sh, first.due_ms);
        } else if (first.subqueue != SUBQUEUE_HELD) {
            backlog_activate(sched, sh, first.site);
        }
        f->last_site = first.site;
        f->sites++;
    }
    return OK;
}

static enum err due_scan_step(struct scheduler *sched, struct scheduler_shard *sh, const struct store *s)
{
    struct due_scan *f = &sh->due_scan;
    const uint32_t pause_ms_max = sched->lease_ms / PAUSE_LEASE_DIVISOR;
    if (sched->n_backlogs >= sched->host.backlogs_max) {
        backlogs_refill(sched);
    }
    if (!f->scanning) {
        *f = (struct due_scan){.scanning = true, .last_site = QUEUE_INDEX_SITE_LEASES, .due_wall_ms = SCHEDULER_NEVER};
    }
    enum err e = sites_find(sched, sh, s);
    if (e == ERR_NOTFOUND) {
        f->scanning = false;
        f->not_before_ms = sched->now.mono_ms + u64_min(f->sites * PAUSE_MS_PER_SITE, pause_ms_max);
    }
    return store_optional(e);
}

const struct scheduler_job due_scan_job = {.due_ms = due_scan_due_ms, .step = due_scan_step};
