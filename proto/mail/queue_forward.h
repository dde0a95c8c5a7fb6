/* Identifies the alias, forward or script that forwards a queued message to another server. The message is held while
 * the tenant of that address is on hold. */
#pragma once

#include "proto/schema/queue.pb-c.h"

/* These texts are stored in held parcels, and `queue release --tenant` compares them, so they must never change. */
#define QUEUE_TENANT_HOLD_REASON "the tenant is on hold"
#define QUEUE_FORWARD_HOLD_REASON "forwarding is on hold for the recipient's tenant"

#define QUEUE_STATUS_UNROUTABLE_TARGET "5.4.4" /* No mail can be sent to a target of an alias. */

bool queue_hold_is_tenants(const char *reason);
/* Whether the originator's alias, forward or script passes somebody else's message on to another server. */
bool queue_message_is_forward(const Pb__QueueMessage *m);
/* Returns the alias that named the recipients of a forwarded message. It may belong to another tenant than the
 * originator. If a message from before LEVEL_OUTGOING_POLICY has passed several aliases, this is the one that its
 * sender gave. Returns an empty string if the message records no such alias. */
const char *queue_message_other_alias(const Pb__QueueMessage *m);
/* Returns whether the message records that the tenant with this id passes it on. */
bool queue_message_is_forwarded_by(const Pb__QueueMessage *m, uint64_t tenant);
/* Returns the address that the sender gave, if the message's recipients are targets of an alias, a forward or a
 * redirect behind that address. Returns an empty string if the sender may have named some of them. */
const char *queue_message_given_address(const Pb__QueueMessage *m);
