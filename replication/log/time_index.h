/* Maintains the time index of a replica's log, which tells how old the entries are, since log rows contain no times.
 * A timestamp records the wall-clock time at which an entry was appended on this node, and applies to all entries up
 * to the next timestamp.
 *
 * Guarantees: Trimming always keeps the timestamp that covers the first entry of the log.
 *
 * Threads: The functions have no state, and run on the thread of the caller's transaction.
 *
 * Failures: A timestamp row of the wrong size is read as time 0. Errors of the store are passed on. */
#pragma once

#include "proto/base/kv.h"

struct log_time {
    uint64_t index;
    uint64_t wall_ms;
};

MUST_CHECK enum err log_time_put(struct kv_txn *t, uint32_t replica, struct log_time timestamp);
/* Reads the first timestamp whose index is at least `index`. A malformed timestamp is returned with the time 0.
 * Returns ERR_NOTFOUND if there is none. */
MUST_CHECK enum err log_time_from(struct kv_txn *t, uint32_t replica, uint64_t index, struct log_time *out);
/* Deletes the timestamps that cover only entries before `log_first`. */
MUST_CHECK enum err log_times_trim(struct kv_txn *t, uint32_t replica, uint64_t log_first);
