/* The dry runs of a copy (replication/group/group_prefetch.h). Each loads the pages of one or more batches together. */
#pragma once

#include "proto/base/buf.h"
#include "replication/group/group_prefetch.h"
#include "replication/log/key.h"

struct copy_load {
    struct repl_prefetch job;
    struct key_rest from;
    size_t rows_max;
    size_t bytes_max;
    uint64_t copy;
    size_t list_bytes; /* of a list that follows this struct */
};

typedef enum err copy_load_fn(struct repl_prefetch *job, struct kv_txn *t, const struct repl_fsm *fsm);

/* Starts a dry run at a gate that has none. False: it cannot run, and the work is to go on without it. */
MUST_CHECK bool copy_load_start(struct prefetch_gate *gate, const struct repl_prefetcher *by, struct copy_load load,
                                struct slice list);

/* --- the source --- */

/* The rows that the walk sends next. */
copy_load_fn copy_load_walk;
/* The list has the receiver's ranges (copy_ranges.h). Loads the keys in them, and the rows of those that differ. */
copy_load_fn copy_load_compared;
/* The bodies from `from` on, unless that is empty. If they leave room in the batch, also the rows of the listed keys.
 */
copy_load_fn copy_load_changes;
/* Appends a key to that list. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err copy_load_key_put(struct buf *list, uint32_t replica, struct slice rest);

/* --- the receiver --- */

/* What copy_ranges_list reads. */
copy_load_fn copy_load_ranges;
/* Lists for copy_load_changes where a batch writes among earlier rows. *io_highest is the greatest key that the copy
 * has brought. ERR_CORRUPT, ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err copy_load_batch_put(struct buf *list, uint32_t replica, struct slice rows,
                                        struct key_rest *io_highest);
