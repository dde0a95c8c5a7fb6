/* A walk through a shard's leases, in bounded steps. */
#include "proto/base/scope.h"
#include "storage/scheduler/rows.h"
#include "storage/scheduler/scheduler_internal.h"

#define STEP_LEASES 4096

static enum err lease_visit(const struct store *s, struct parcel_id id, lease_visit_fn visit, void *ctx)
{
    struct parcel p;
    bool live;
    TRY(rows_account_live(s, id.account, &live));
    if (!live) {
        return OK; /* results are refused */
    }
    TRY(store_required(parcel_get(s, id, &p)));
    return visit(ctx, &p);
}

/* ERR_NOTFOUND: the scan is over. */
static enum err leases_visit(struct lease_scan *scan, const struct store *s, lease_visit_fn visit, void *ctx)
{
    SCOPED(scan_close) struct scan index = {.c = NULL};
    const struct queue_index_entry from = scan->next;
    TRY(queue_index_open(&index, s));
    TRY(queue_index_seek(&index, &from, &scan->next));
    for (uint32_t i = 0; scan->next.site == QUEUE_INDEX_SITE_LEASES; i++) {
        if (i == STEP_LEASES) {
            return OK;
        }
        enum err e = lease_visit(s, scan->next.id, visit, ctx);
        if (e == ERR_LIMIT && i > 0) {
            return OK;
        }
        TRY(e);
        TRY(queue_index_next(&index, &scan->next));
    }
    return ERR_NOTFOUND;
}

enum err lease_scan_step(struct lease_scan *scan, const struct store *s, lease_visit_fn visit, void *ctx)
{
    if (!scan->scanning) {
        *scan = (struct lease_scan){.due_ms = SCHEDULER_NEVER, .next.site = QUEUE_INDEX_SITE_LEASES};
    }
    enum err e = leases_visit(scan, s, visit, ctx);
    scan->scanning = e != ERR_NOTFOUND;
    return store_optional(e);
}
