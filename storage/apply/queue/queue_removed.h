/* The queued mail of a removed account, from LEVEL_REMOVED_SENDERS on. It stays in the account's queue, so leases and
 * the progress of lists remain valid, and it is sent as before. The account's row stays until the last parcel has left,
 * even if all its mailboxes are erased. Below that level, queue_purge drops the mail. */
#pragma once

#include "storage/apply/queue/queue_work.h"

/* One bounded step of OpPurge through the account's parcels. Mail that waited to be delivered to the account fails. A
 * hold on the account becomes a hold on each parcel, since an administrator cannot release a removed account.
 * io_next is the first parcel that has not been visited. out_done: all parcels have been visited. */
MUST_CHECK enum err queue_removed_step(struct op_context *ox, const struct op_account *a, struct parcel_id *io_next,
                                       bool *out_done);

/* Gives up a notice for a removed sender, because somebody else may have the sender's address by now. Leaves all other
 * notices alone, and sets out_ended only if it has closed this one. */
MUST_CHECK enum err queue_removed_notice(struct queue_work *q, const struct parcel *notice, bool *out_ended);

/* A message for a large list waits in the shard's own queue, and only its sender's hold pauses it. So this function
 * holds the parcel if that sender has been removed during the hold. It sets out_held only if it has done so. */
MUST_CHECK enum err queue_removed_list(struct queue_work *q, const struct parcel *found, bool *out_held);
