/* This module collects the values that rows had before the writer changed them, and keeps them sorted for use in an
 * overlay (storage/kv/overlay.h). frozen_view.h uses it to show a replica's earlier state.
 *
 * Guarantees: Only the first value reported for each key is kept. Memory use is limited to about bytes_max.
 *
 * Threads: The writer thread reports rows by appending them to a buffer under a mutex. One reading thread merges
 * that buffer into the sorted array outside the mutex.
 *
 * Failures: Reporting never fails for the writer. If a row cannot be stored, old_rows_collect returns the error, and
 * the collection is incomplete and must be discarded. */
#pragma once

#include <pthread.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "storage/kv/overlay.h"

struct old_rows {
    pthread_mutex_t lock;
    struct buf reported; /* The rows that have not been merged into `sorted` yet. Protected by `lock`. */
    enum err failure;    /* The error that kept a row's old value from being saved, or OK. Protected by `lock`. */

    size_t bytes_left;
    struct arena kept; /* Holds the keys and values to which `sorted` points. */
    struct buf sorted; /* An array of struct overlay_change, sorted by key. */
};

/* Initializes an empty collection of old row values that may use bytes_max of memory. A quarter of that is for rows
 * that old_rows_collect has not yet merged into the sorted array. */
void old_rows_init(struct old_rows *o, size_t bytes_max);
void old_rows_fini(struct old_rows *o);
/* Records the value of the row `key` before the writer changes it. `old` is NULL if the row did not exist. This is a
 * kv_watch.before_write callback, and `ctx` points to the struct old_rows. */
void old_rows_report(void *ctx, struct slice key, const struct slice *old);
/* Merges all rows that old_rows_report has recorded so far into the sorted array o->sorted, and points `out` at that
 * array. Returns ERR_LIMIT if the rows exceed the collection's memory limit, and ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err old_rows_collect(struct old_rows *o, struct overlay *out);
