/* This module delays the reply to a delivery that created handoffs (copies of the mail for other shards) until their
 * delivery has been attempted. The mail is then normally visible to all recipients when the SMTP server answers. The
 * acknowledgement itself depends only on the first commit.
 *
 * Guarantees: Each reply is sent exactly once, with the status OK, and waits at most HANDOFF_REPLY_MS. The limit
 * matters because a sender that gets no answer in time sends the message again.
 *
 * Threads: Any thread may add or send replies, under a mutex. The pb-replies thread enforces the time limit, and
 * waits for nothing else.
 *
 * Failures: If memory is exhausted or the thread has been stopped, a reply is sent immediately. That is safe because
 * the mail and its handoffs are already committed. */
#pragma once

#include "proto/base/clock.h"
#include "proto/rpc/server.h"

#define HANDOFF_REPLY_MS 2000

struct handoff_replies;

/* Creates the list of RPC replies that are delayed until their mail has been passed to other shards, and starts the
 * thread that enforces the time limit HANDOFF_REPLY_MS. */
MUST_CHECK enum err handoff_replies_new(struct clock *clock, struct handoff_replies **out);
/* Sends all waiting replies, and joins the thread. Replies that are added later are sent immediately. */
void handoff_replies_stop(struct handoff_replies *h);
/* Stops the thread if it is still running, and frees `h`, which may be NULL. */
void handoff_replies_free(struct handoff_replies *h);

/* Takes ownership of the request `r`, copies `result`, and delays the reply until handoff_replies_send is called or
 * HANDOFF_REPLY_MS has passed. Returns the reply's sequence number, which is higher than all earlier ones. Any
 * thread may call it. */
uint64_t handoff_replies_add(struct handoff_replies *h, struct rpc_request *r, struct slice result);
/* Sends the waiting replies whose sequence number is at most `last`, and any whose time limit has passed. */
void handoff_replies_send(struct handoff_replies *h, uint64_t last);
