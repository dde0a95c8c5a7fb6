/* What a customer sees of the queue and of the trace (deploy/docs/operating/queue.md). A sender's address proves
 * nothing, so mail is a customer's by the address that is responsible for it, or by a recipient. A NULL scope is
 * everybody's. Pure. */
#pragma once

#include <stdbool.h>

#include "proto/schema/queue_admin.pb-c.h"

/* Whether the address was the customer's at that time, and still is. */
bool queue_scope_has_address(const Pb__QueueScope *scope, const char *address, uint64_t accepted_ms);
/* Whether the customer is responsible for the parcel, and has chosen its recipients. */
bool queue_scope_has_parcel(const Pb__QueueScope *scope, const Pb__QueueMessage *message, const Pb__QueueParcel *parcel,
                            uint64_t accepted_ms);
/* Whether the customer sees the event. If so, others' names, folders and decisions are taken out of it. */
bool queue_scope_narrow_event(const Pb__QueueScope *scope, Pb__TraceEvent *event);
/* Takes out who has got the message and what that user has done with it, which is not the sender's business. */
void queue_scope_hide_mailbox(Pb__TraceEvent *event);

/* The login or the alias that is responsible for the mail, or the account that the event is about. */
char *queue_scope_responsible(const Pb__TraceEvent *event);
