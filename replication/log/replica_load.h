/* Reads the pages of a replica's next rows into memory before a scan needs them, using kv_load
 * (proto/base/kv_load.h). In both functions, `from` is a key without the replica number, and `rows_max` and
 * `bytes_max` are the limits of struct kv_load, where 0 means unlimited.
 *
 * Guarantees: Loading changes nothing in the store, and affects no result.
 *
 * Threads: The thread that uses the transaction calls these functions, and blocks until the pages have been read.
 *
 * Failures: No error is reported. Pages that could not be loaded are read when they are needed. */
#pragma once

#include "proto/base/kv_load.h"

/* Reads the replica's rows of all types into memory, with their values, starting at key `from`. */
void replica_load(struct kv_txn *t, uint32_t replica, struct slice from, size_t rows_max, size_t bytes_max);
/* Reads the replica's rows into memory, starting at key `from`, but only rows of the type given by the first byte of
 * `from`, which must not be empty. For mail body chunks, only the keys are read. */
void replica_load_letter(struct kv_txn *t, uint32_t replica, struct slice from, size_t rows_max, size_t bytes_max);
