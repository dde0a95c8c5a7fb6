/* What a handoff is waiting for, as `ctl queue list` and the metrics tell it. */
#pragma once

#include "proto/schema/queue_admin.pb-c.h"
#include "storage/apply/delivery/handoff_due.h"

/* from: the shard that holds it. */
static inline Pb__QueueItem__State handoff_state(const struct handoff_due *due, struct shard_id from, uint64_t wall_ms)
{
    if (due->held) {
        return PB__QUEUE_ITEM__STATE__HELD;
    }
    if (due->postponed && wall_ms < due->entry_ms) {
        return PB__QUEUE_ITEM__STATE__SCHEDULED;
    }
    return handoff_due_waits(due, from) ? PB__QUEUE_ITEM__STATE__QUOTA : PB__QUEUE_ITEM__STATE__HANDOFF;
}
