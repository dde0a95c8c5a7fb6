/* Says who has passed a queued message on to another server. A tenant's hold applies to these addresses. */
#pragma once

#include "proto/schema/queue.pb-c.h"

/* These reasons are stored in held parcels, and a tenant's release recognises its parcels by them. They never change.
 */
#define QUEUE_TENANT_HOLD_REASON "the tenant is on hold"
#define QUEUE_FORWARD_HOLD_REASON "forwarding is on hold for the recipient's tenant"

bool queue_hold_is_tenants(const char *reason);
/* Whether the originator's alias, forward or script passes somebody else's message on to another server. */
bool queue_message_is_forward(const Pb__QueueMessage *m);
/* Returns the alias that has chosen the recipients, if it need not belong to the originator's tenant. Otherwise, or if
 * there are several, it returns an empty string. */
const char *queue_message_other_alias(const Pb__QueueMessage *m);
