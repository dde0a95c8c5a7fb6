/* Queries about the queue's rows that several of the scheduler's files need. */
#pragma once

#include "storage/queue/queue_index.h"

/* Whether a lies before b in the index. */
bool rows_before(const struct queue_index_entry *a, const struct queue_index_entry *b);
/* Whether the shard works on the account's parcels: it is not moving, gone or removed. */
MUST_CHECK enum err rows_account_live(const struct store *s, struct account_id a, bool *out);
MUST_CHECK enum err rows_stopped(const struct store *s, bool *out);
/* Names the parcel with its present attempt. */
Pb__QueueRef rows_ref(const struct parcel *p);
