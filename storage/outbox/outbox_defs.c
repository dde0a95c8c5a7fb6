/* The kinds of rows that go through an outbox. */
#include "storage/audit/audit_rows.h"
#include "storage/outbox/outbox.h"
#include "storage/webhooks/deliveries.h"

static bool line_is_valid(const void *row)
{
    return audit_line_is_valid(row);
}

static bool event_is_valid(const void *row)
{
    return webhook_event_is_of_account(row);
}

const struct outbox_def outbox_defs[OUTBOX_KINDS] = {
    [OUTBOX_AUDIT] = {'x', &pb__audit_line__descriptor, line_is_valid, METHOD_AUDIT_ADD,
                      0 /* the node's configuration says it */, audit_rows_oldest_ms, audit_rows_drop},
    [OUTBOX_EVENTS] = {'e', &pb__webhook_event__descriptor, event_is_valid, METHOD_WEBHOOK_ADD, WEBHOOK_KEEP_MS,
                       webhook_deliveries_oldest_ms, webhook_deliveries_drop},
};
