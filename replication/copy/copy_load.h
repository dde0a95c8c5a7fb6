/* Provides the prefetch jobs, called dry runs (replication/group/group_prefetch.h), for replica copies. Each dry run
 * reads the pages for one or more batches into memory together, so that the volume's thread does not wait for the
 * disk.
 *
 * Guarantees: A dry run changes nothing in the store. It works on its own copy of struct copy_load and of the list
 * that follows it.
 *
 * Threads: The volume's thread builds the lists and calls copy_load_start. The copy_load_fn functions run on a
 * prefetch thread, and block on the disk.
 *
 * Failures: If a dry run fails or cannot start, the copy continues, and reads the pages when it needs them. */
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
    size_t list_bytes; /* Size of the list of keys or ranges that follows this struct in memory. */
};

typedef enum err copy_load_fn(struct repl_prefetch *job, struct kv_txn *t, const struct repl_fsm *fsm);

/* Starts the prefetch job `load` with a copy of `list`, and makes `gate` wait for that job. `gate` must have no job
 * in progress. Returns false if the job cannot start; the caller should then continue without prefetching. */
MUST_CHECK bool copy_load_start(struct prefetch_gate *gate, const struct repl_prefetcher *by, struct copy_load load,
                                struct slice list);

/* --- the source --- */

/* Prefetches the rows that the source will send next, in key order, starting at the key copy_load.from. */
copy_load_fn copy_load_walk;
/* Prefetches rows for a replica copy that resumes an interrupted one. The job's list holds the key ranges and
 * checksums that the receiver sent (copy_ranges.h). Reads the keys in all of those ranges, and the whole rows in the
 * ranges whose checksums differ. */
copy_load_fn copy_load_compared;
/* Prefetches the mail bodies starting at the key copy_load.from, unless that key is empty. If those bodies do not
 * fill the next batch, also prefetches the rows whose keys are in the job's list. */
copy_load_fn copy_load_changes;
/* Appends a key of `replica` to `list`, the input of copy_load_changes. `rest` is the key without its replica
 * number. Returns ERR_LIMIT if the buffer is full, and ERR_NOMEM if there is not enough memory. */
MUST_CHECK enum err copy_load_key_put(struct buf *list, uint32_t replica, struct slice rest);

/* --- the receiver --- */

/* Prefetches the rows that copy_ranges_list will read. */
copy_load_fn copy_load_ranges;
/* Finds the keys and key ranges at which the received batch `rows` overwrites or deletes rows that arrived earlier,
 * and appends them to `list` so that copy_load_changes can prefetch them. *io_highest is the greatest key received
 * so far, and is updated. Returns ERR_CORRUPT if the batch is malformed, ERR_LIMIT if the buffer is full, and
 * ERR_NOMEM if there is not enough memory. */
MUST_CHECK enum err copy_load_batch_put(struct buf *list, uint32_t replica, struct slice rows,
                                        struct key_rest *io_highest);
