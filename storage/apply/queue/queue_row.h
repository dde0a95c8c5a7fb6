/* Parcels as they are stored. They are written only here, which keeps the index, the totals and the node's events in
 * step with them. For commit: only the store can fail. */
#pragma once

#include "storage/queue/parcel.h"

struct queue_work;

/* Enters a parcel, whose own row is the caller's, into the index and the totals. */
MUST_CHECK enum err queue_index_add(struct queue_work *q, struct parcel_id id, const struct parcel_row *row);
MUST_CHECK enum err queue_index_remove(struct queue_work *q, struct parcel_id id, const struct parcel_row *row);

MUST_CHECK enum err queue_row_insert(struct queue_work *q, struct parcel_id id, struct parcel_row row,
                                     const Pb__QueueParcel *content);
/* Gives a parcel that has just been read another head. */
MUST_CHECK enum err queue_row_update(struct queue_work *q, const struct parcel *p, const struct parcel_row *row);
MUST_CHECK enum err queue_row_delete(struct queue_work *q, struct parcel_id id, const struct parcel_row *row);
