/* Walks a shard's index when it has changed or a parcel has aged. It reports parcels as AGED, so that senders are
 * warned and mail expires even where no relay takes it, and it counts for the census. */
#include <stdio.h>

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/dispatch/dispatch_internal.h"
#include "storage/dispatch/rows.h"
#include "storage/queue/queued.h"

#define STEP_ROWS 500
#define ROWS_PER_MS 50 /* of all shards together */
/* A walk is followed by a rest that grows with it, up to a lease. */
#define REST_MS_MIN 500
#define REST_MS_PER_ROW 4
#define ARENA_BYTES ((size_t)128 * 1024)

struct step {
    struct sweep *sweep;
    const struct store *store;
    uint64_t wall_ms;
    bool stopped;
    uint32_t rows;
    struct queue_report report;
};

static enum err count_oldest(const struct step *st, struct parcel_id id)
{
    struct sweep *w = st->sweep;
    struct parcel_id *known = &w->oldest[id.account.v % SWEEP_ACCOUNTS];
    struct queued_row message;
    if (known->number != 0 && known->account.v == id.account.v && known->email <= id.email) {
        return OK;
    }
    TRY(queued_get_row(st->store, id.account, id.email, &message));
    w->seen.oldest_wall_ms = u64_min(w->seen.oldest_wall_ms, message.accepted_ms);
    *known = id;
    return OK;
}

static enum err name_site(const struct step *st, struct parcel_id id)
{
    struct parcel p;
    Pb__QueueParcel *content;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(parcel_get(st->store, id, &p));
    TRY(parcel_unpack(&p, &arena, &content));
    snprintf(st->sweep->site.name, sizeof(st->sweep->site.name), "%s", content->domain);
    return OK;
}

static enum err count_site(const struct step *st, const struct lane_entry *e)
{
    struct sweep *w = st->sweep;
    if (e->site <= QUEUE_SITE_NOTICES || e->lane == LANE_HELD) {
        return OK;
    }
    if (e->site != w->site.site) {
        census_rank(w->seen.sites, &w->site);
        w->site = (struct census_site){.site = e->site};
    }
    if (w->site.parcels++ == w->seen.sites[CENSUS_SITES - 1].parcels) { /* it has become one of the largest */
        return name_site(st, e->id);
    }
    return OK;
}

/* Whatever keeps a parcel from ageing ends with an event, and so with another walk. */
static enum err report_aged(struct step *st, const struct lane_entry *e)
{
    struct parcel p;
    bool live;
    if (st->stopped || e->lane == LANE_LEASED) {
        return OK;
    }
    if (e->aged_ms <= st->wall_ms) {
        TRY(rows_account_live(st->store, e->id.account, &live));
        if (!live) {
            return OK;
        }
        TRY(parcel_get(st->store, e->id, &p));
        host_report_add(&st->report, PB__QUEUE_RESULT__WHAT__AGED, rows_ref(&p));
    }
    st->sweep->due_wall_ms = u64_min(st->sweep->due_wall_ms, e->aged_ms); /* also if reported: that may fail */
    return OK;
}

static void count_parcel(struct swept *seen, const struct lane_entry *e)
{
    if (e->lane == LANE_HELD || e->lane == LANE_LEASED) {
        return;
    }
    if (queue_site_is_local(e->site)) {
        seen->local_parcels++;
    } else {
        seen->remote_parcels++;
    }
}

static enum err row_sweep(struct step *st, const struct lane_entry *e)
{
    count_parcel(&st->sweep->seen, e);
    TRY(report_aged(st, e));
    TRY(count_site(st, e));
    st->sweep->seen.undeliverable +=
        e->lane == LANE_HELD && e->site == queue_site_of(slice_str(QUEUE_SITE_UNDELIVERABLE_NAME));
    return count_oldest(st, e->id);
}

/* ERR_NOTFOUND: the walk is over. */
static enum err rows_sweep(struct step *st)
{
    SCOPED(scan_close) struct scan index = {.c = NULL};
    struct lane_entry e;
    TRY(rows_stopped(st->store, &st->stopped));
    TRY(lane_open(&index, st->store));
    TRY(lane_seek(&index, &st->sweep->next, &e));
    while (st->rows < STEP_ROWS && st->report.op.n_results < QUEUE_BATCH_MAX) {
        st->rows++;
        st->sweep->next = e; /* a damaged row does not stop the walk for good */
        st->sweep->next.id.number++;
        TRY(store_optional(row_sweep(st, &e))); /* an account that arrives or is purged lacks rows */
        TRY(lane_next(&index, &e));
    }
    return OK;
}

static void sweep_end(const struct dispatch *d, struct sweep *w)
{
    census_rank(w->seen.sites, &w->site);
    w->last = w->seen;
    w->walking = false;
    w->rest_until_ms = d->now.mono_ms + u64_min(REST_MS_MIN + w->rows * REST_MS_PER_ROW, d->lease_ms);
}

static enum err sweep_step(struct dispatch *d, struct dispatch_shard *sh, const struct store *s)
{
    struct sweep *w = &sh->sweep;
    struct step st = {.sweep = w, .store = s, .wall_ms = d->now.wall_ms};
    host_report_init(&st.report);
    if (!w->walking) {
        *w = (struct sweep){
            .walking = true, .due_wall_ms = DISPATCH_NEVER, .last = w->last, .seen.oldest_wall_ms = DISPATCH_NEVER};
    }
    enum err e = rows_sweep(&st);
    w->rows += st.rows;
    d->sweep_rest_until_ms = d->now.mono_ms + st.rows / ROWS_PER_MS;
    if (e == ERR_NOTFOUND) {
        sweep_end(d, w);
    } else if (e != OK) {
        w->due_wall_ms = 0;
    }
    if (st.report.op.n_results > 0) {
        TRY(host_propose(d, sh, PROPOSAL_SWEEP, &st.report.op.base));
    }
    return store_optional(e);
}

static uint64_t sweep_due_ms(const struct dispatch *d, const struct dispatch_shard *sh)
{
    const struct sweep *w = &sh->sweep;
    if (sh->proposing[PROPOSAL_SWEEP]) {
        return DISPATCH_NEVER;
    }
    if (w->walking) {
        return d->sweep_rest_until_ms;
    }
    return u64_max(u64_max(d->sweep_rest_until_ms, w->rest_until_ms), host_mono_ms(d, w->due_wall_ms));
}

const struct dispatch_job sweep_job = {.due_ms = sweep_due_ms, .step = sweep_step};
