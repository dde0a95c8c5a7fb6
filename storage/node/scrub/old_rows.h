/* The first reported value of each key, sorted for an overlay (storage/kv/overlay.h). The writer's thread reports rows
 * by appending them to a buffer, and the reader's thread sorts them in. */
#pragma once

#include <pthread.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "storage/kv/overlay.h"

struct old_rows {
    pthread_mutex_t lock;
    struct buf reported; /* With the lock: records that are not sorted in yet. */
    enum err failure;    /* With the lock: why a record is missing. */

    size_t bytes_left;
    struct arena kept; /* The keys and values of `sorted`. */
    struct buf sorted; /* struct overlay_change */
};

/* The rows may take bytes_max, of which a quarter is for rows that are not sorted in yet. */
void old_rows_init(struct old_rows *o, size_t bytes_max);
void old_rows_fini(struct old_rows *o);
/* As kv_watch.before_write. ctx is the struct old_rows. */
void old_rows_report(void *ctx, struct slice key, const struct slice *old);
/* Sorts in all rows that were reported so far, and points `out` at the result. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err old_rows_collect(struct old_rows *o, struct overlay *out);
