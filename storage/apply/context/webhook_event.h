/* Writes the event for webhooks in the entry that makes the change (storage/webhooks/README.md). For commit: only the
 * store can fail. Below LEVEL_WEBHOOKS nothing is written. */
#pragma once

#include "storage/apply/context/op.h"
#include "storage/directory/tenants.h"
#include "storage/webhooks/deliveries.h"

/* --- in the directory; without a webhook these cost one seek --- */

/* previous: the name before a rename, or NULL. */
MUST_CHECK enum err webhook_event_user(struct op_context *ox, Pb__WebhookEvent__Type type, struct account_id account,
                                       const struct dir_name *name, const struct dir_name *previous);
/* Call it before the domain's row is written: the difference to the stored one gives the event. row: NULL for a
 * removal. */
MUST_CHECK enum err webhook_event_domain(struct op_context *ox, struct slice domain, const struct dir_domain *row);
/* An event from an outbox. It gets the user's present name and owner. */
MUST_CHECK enum err webhook_event_arrive(struct op_context *ox, const Pb__WebhookEvent *event);

/* An event with a new id, which lies in the arena. */
MUST_CHECK enum err webhook_event_init(struct op_context *ox, Pb__WebhookEvent__Type type, Pb__WebhookEvent *out);
/* Makes it due for one webhook, and stores that. */
MUST_CHECK enum err webhook_event_queue(struct op_context *ox, Pb__WebhookEvent *event, Pb__Webhook *io);
/* The same for all that want it. */
MUST_CHECK enum err webhook_event_publish(struct op_context *ox, Pb__WebhookEvent *event);

/* --- in an account's shard, through the outbox --- */

/* The account has become full. It gets one such event a day at most. */
MUST_CHECK enum err webhook_event_quota(struct op_context *ox, const struct op_account *a);
/* Account 0 gets none. reason: QUEUE_REPLY_BYTES_MAX at most. */
MUST_CHECK enum err webhook_event_hold(struct op_context *ox, struct account_id account, char *reason);
