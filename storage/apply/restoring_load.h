/* The steps of OpRestore that empty a shard and fill it with a backup's rows and entries (restoring.h). The checks only
 * read, and refuse with ERR_INVAL; what has passed them fails only when the store does. */
#pragma once

#include "storage/apply/context/op.h"
#include "storage/apply/restoring.h"

/* Lets the row begin anew, in RESTORING_WIPING, with room below its floor for saved entries up to `index`. */
void restoring_begin(const struct op_context *ox, struct restoring_row *row, uint64_t index);
/* Deletes the bodies up to an index, and some other rows. *out_next: the index for the next step. The row goes on to
 * RESTORING_LOADING when nothing is left. */
MUST_CHECK enum err restoring_wipe(struct op_context *ox, struct restoring_row *row, uint64_t index,
                                   uint64_t *out_next);

MUST_CHECK enum err restoring_rows_check(const struct restoring_row *row, struct slice rows);
MUST_CHECK enum err restoring_rows_write(struct op_context *ox, struct slice rows);

/* *out_entries: the bytes behind what the last step has left over, in the arena. ERR_UNSUPPORTED: an entry of a later
 * level. */
MUST_CHECK enum err restoring_entries_check(struct op_context *ox, const struct restoring_row *row, struct slice bytes,
                                            struct slice *out_entries);
MUST_CHECK enum err restoring_entries_apply(struct op_context *ox, struct restoring_row *row, struct slice entries,
                                            uint64_t dedupe_ms);
