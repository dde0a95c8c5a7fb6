/* What the log says of handoffs that are over: their mail was accepted, so an operator must be able to find it. */
#pragma once

#include "proto/schema/op.pb-c.h"
#include "storage/apply/delivery/handoff_due.h"

struct handoff_outcome {
    struct shard_id from;
    const struct handoff_due *due;
    struct slice op;     /* the packed request */
    struct slice result; /* the packed result, empty when status is none for each */
    enum err status;
    bool unverified; /* an earlier try may have delivered it, and left no evidence */
};

/* Names each recipient that was refused for good, those whose copy had waited for room and is in their mailbox now, and
 * those who may have got it twice. */
void handoffs_log(const struct handoff_outcome *c);
