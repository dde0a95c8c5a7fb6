/* Finds the sites with due parcels that no event has named: when the node comes to lead, and when retries fall due. It
 * walks the index at one seek for each site, however much waits there. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/dispatch/dispatch_internal.h"
#include "storage/dispatch/rows.h"

#define STEP_SITES 64
/* A walk is followed by a rest that grows with it, up to a part of the lease. Retries are that much late at most. */
#define REST_MS_PER_SITE 10
#define REST_PARTS 10

void finder_expect(struct dispatch_shard *sh, uint64_t wall_ms)
{
    sh->finder.due_wall_ms = u64_min(sh->finder.due_wall_ms, wall_ms);
}

static uint64_t finder_due_ms(const struct dispatch *d, const struct dispatch_shard *sh)
{
    const struct finder *f = &sh->finder;
    uint64_t due_ms = 0;
    if (d->n_drawn == 0) {
        return DISPATCH_NEVER;
    }
    if (!f->walking) {
        due_ms = u64_max(f->rest_until_ms, host_mono_ms(d, f->due_wall_ms));
    }
    if (d->n_backlogs >= d->host.backlogs_max) {
        return u64_max(due_ms, d->filled_ms + d->lease_ms / REST_PARTS);
    }
    return due_ms;
}

/* Memory has long been full of backlogs that do not move. Walks go on where they stand, so others get their turn. */
static void backlogs_refill(struct dispatch *d)
{
    for (uint32_t i = 0; i < d->n_shards; i++) {
        backlog_free_ordinary(d, &d->shards[i]);
        finder_expect(&d->shards[i], 0);
    }
    d->filled_ms = d->now.mono_ms;
}

/* ERR_NOTFOUND: the walk is over. */
static enum err sites_find(struct dispatch *d, struct dispatch_shard *sh, const struct store *s)
{
    struct finder *f = &sh->finder;
    SCOPED(scan_close) struct scan index = {.c = NULL};
    bool stopped;
    TRY(rows_stopped(s, &stopped));
    if (stopped) {
        return ERR_NOTFOUND;
    }
    TRY(lane_open(&index, s));
    for (uint32_t i = 0; i < STEP_SITES; i++) {
        const struct lane_entry behind = {.site = f->last_site, .lane = UINT8_MAX};
        struct lane_entry first;
        TRY(lane_seek(&index, &behind, &first));
        if (first.due_ms > d->now.wall_ms) {
            finder_expect(sh, first.due_ms);
        } else if (first.lane != LANE_HELD) {
            backlog_wake(d, sh, first.site);
        }
        f->last_site = first.site;
        f->sites++;
    }
    return OK;
}

static enum err finder_step(struct dispatch *d, struct dispatch_shard *sh, const struct store *s)
{
    struct finder *f = &sh->finder;
    const uint32_t rest_ms_max = d->lease_ms / REST_PARTS;
    if (d->n_backlogs >= d->host.backlogs_max) {
        backlogs_refill(d);
    }
    if (!f->walking) {
        *f = (struct finder){.walking = true, .last_site = LANE_SITE_LEASES, .due_wall_ms = DISPATCH_NEVER};
    }
    enum err e = sites_find(d, sh, s);
    if (e == ERR_NOTFOUND) {
        f->walking = false;
        f->rest_until_ms = d->now.mono_ms + u64_min(f->sites * REST_MS_PER_SITE, rest_ms_max);
    }
    return store_optional(e);
}

const struct dispatch_job finder_job = {.due_ms = finder_due_ms, .step = finder_step};
