/* The kinds of rows that go through an outbox. */
#include "proto/base/calendar.h"
#include "storage/audit/audit_rows.h"
#include "storage/directory/invitations.h"
#include "storage/directory/usage_records.h"
#include "storage/mailbox/mail_counts.h"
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

static bool counts_are_valid(const void *row)
{
    return mail_counts_are_valid(row);
}

static bool invitation_failure_is_valid(const void *row)
{
    return dir_invitation_failure_is_valid(row);
}

const struct outbox_def outbox_defs[OUTBOX_KINDS] = {
    [OUTBOX_AUDIT] = {'x', &pb__audit_line__descriptor, line_is_valid, METHOD_AUDIT_ADD,
                      0 /* the node's configuration says it */, audit_rows_oldest_ms, audit_rows_drop},
    [OUTBOX_EVENTS] = {'e', &pb__webhook_event__descriptor, event_is_valid, METHOD_WEBHOOK_ADD, WEBHOOK_KEEP_MS,
                       webhook_deliveries_oldest_ms, webhook_deliveries_drop},
    [OUTBOX_MAIL_COUNTS] = {'m', &pb__mail_counts__descriptor, counts_are_valid, METHOD_MAIL_COUNTS_ADD,
                            USAGE_KEPT_DAYS *DAY_MS, dir_usage_oldest_ms, dir_usage_drop},
    [OUTBOX_INVITATIONS] = {'i', &pb__invitation_failure__descriptor, invitation_failure_is_valid,
                            METHOD_INVITATION_FAIL, 0, NULL, NULL},
};
