/* The replies of deliveries that have made handoffs. Each waits for them up to HANDOFF_REPLY_MS, so that mail is
 * normally visible everywhere when SMTP answers; the acknowledgement itself rests on the first commit. A thread that
 * waits for nothing else keeps this limit, since a sender that gets no answer in time sends the message again. */
#pragma once

#include "proto/base/clock.h"
#include "proto/rpc/server.h"

#define HANDOFF_REPLY_MS 2000

struct handoff_replies;

/* Starts the thread. */
MUST_CHECK enum err handoff_replies_new(struct clock *clock, struct handoff_replies **out);
/* Ends the thread, and sends all replies. Later ones are sent at once. */
void handoff_replies_stop(struct handoff_replies *h);
/* Takes NULL. */
void handoff_replies_free(struct handoff_replies *h);

/* Takes the request over; result is copied. Returns the reply's number, which is higher than all before. Any thread. */
uint64_t handoff_replies_add(struct handoff_replies *h, struct rpc_request *r, struct slice result);
/* Sends the replies up to this number. */
void handoff_replies_send(struct handoff_replies *h, uint64_t last);
