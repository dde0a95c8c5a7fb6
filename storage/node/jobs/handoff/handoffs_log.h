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
    struct slice op;     /* The encoded delivery request. */
    struct slice result; /* The delivery's encoded result. It is empty if `status` applies to all recipients. */
    enum err status;
    bool unverified; /* True if an earlier attempt may have delivered this mail without leaving a record. */
};

/* Logs the unusual outcomes of a finished handoff (mail passed from one shard to another). It logs each recipient
 * who was permanently refused, whose message was delivered after waiting for mailbox space, or who may have received
 * the message twice. It also logs each message that was queued because its account is still served by an old server
 * or is frozen. */
void handoffs_log(const struct handoff_outcome *c);
