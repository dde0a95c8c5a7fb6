/* How much a shard has queued, in one row, so that gauges need no scan. It counts all rows of the shard: while an
 * account moves, both shards count its mail. */
#pragma once

#include "storage/queue/parcel.h"

struct queue_totals {
    uint64_t messages;
    uint64_t bytes;
    uint64_t parcels[PARCEL_STATES]; /* by enum parcel_state, without notices */
    uint64_t recipients[PARCEL_STATES];
    uint64_t notices;
};

/* All zero when the shard has no such row. */
MUST_CHECK enum err queue_totals_get(const struct store *s, struct queue_totals *out);
MUST_CHECK enum err queue_totals_put(const struct store *s, const struct queue_totals *totals);
void queue_totals_add_message(struct queue_totals *totals, uint32_t bytes);
void queue_totals_remove_message(struct queue_totals *totals, uint32_t bytes);
void queue_totals_add(struct queue_totals *totals, const struct parcel_row *row);
void queue_totals_remove(struct queue_totals *totals, const struct parcel_row *row);
