/* This module keeps a few large buffers for reuse by the reader threads. Without it, the kernel would map and clear the
 * pages of a new buffer for each reply that contains a large message.
 *
 * Guarantees: At most SPARE_BUFFERS_MAX buffers are kept, however many reader threads there are.
 *
 * Threads: Any thread may call spare_buffers_take and spare_buffers_return.
 *
 * Failures: None. A reader that gets no spare buffer grows its own. */
#pragma once

#include <pthread.h>

#include "proto/base/buf.h"

#define SPARE_BUFFERS_MAX 8
/* A buffer with a capacity of up to this many bytes stays with its thread. */
#define SPARE_BUFFERS_SMALL_BYTES ((size_t)512 << 10)

struct spare_buffers {
    pthread_mutex_t lock;
    size_t n;
    struct buf kept[SPARE_BUFFERS_MAX];
};

void spare_buffers_init(struct spare_buffers *s);
void spare_buffers_fini(struct spare_buffers *s);

/* Replaces the empty buffer `b` with a kept buffer, if there is one. All buffers must have the same limit. */
void spare_buffers_take(struct spare_buffers *s, struct buf *b);
/* Empties `b`. A buffer larger than SPARE_BUFFERS_SMALL_BYTES also gives up its memory. That memory is kept for
 * spare_buffers_take, or is freed if SPARE_BUFFERS_MAX buffers are already kept. */
void spare_buffers_return(struct spare_buffers *s, struct buf *b);
