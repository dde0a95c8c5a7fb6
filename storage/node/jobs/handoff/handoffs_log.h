/* This module logs the outcome of finished handoffs (mail in transit between shards). Their mail was already
 * accepted from the sender, so an operator must be able to find out what happened to it.
 *
 * Guarantees: A line about a refusal, a delayed delivery or a possible duplicate names the recipient, the sender and
 * the Message-ID. An ordinary delivery is not logged.
 *
 * Threads: The maintenance thread calls this module. It keeps no state.
 *
 * Failures: If the request or the result cannot be decoded, nothing is logged. */
#pragma once

#include "proto/schema/op.pb-c.h"
#include "storage/apply/delivery/handoff_due.h"

struct handoff_outcome {
    struct shard_id from;
    const struct handoff_due *due;
    struct slice op;     /* The handoff's encoded request. */
    struct slice result; /* The encoded result. It is empty if `status` applies to all recipients. */
    enum err status;
    bool unverified; /* True if an earlier attempt may have delivered the handoff without leaving a record. */
};

/* Logs each recipient that was permanently refused, whose copy was delivered after waiting for mailbox space, whose
 * copy was queued for a remote or frozen account, or who may have received the message twice. */
void handoffs_log(const struct handoff_outcome *c);
