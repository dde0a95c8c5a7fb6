/* Liveness of the threads that a server cannot do without: event loops and the store's writer. Each beats once a turn,
 * also when it has nothing to do, and a watchdog checks the beats. */
#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "proto/base/list.h"

/* The longest that a watched thread may sleep between two beats. */
#define LIVENESS_MS_MAX 1000

struct liveness {
    struct list node;
    const char *name;
    bool beat; /* atomic: since the last liveness_take_stalled that found all alive */
};

/* The thread owns p, and keeps it and the name from liveness_begin to liveness_end. */
void liveness_begin(struct liveness *p, const char *name);
void liveness_end(struct liveness *p);

static inline void liveness_beat(struct liveness *p)
{
    __atomic_store_n(&p->beat, true, __ATOMIC_RELAXED);
}

/* Returns the name of a thread that has not beaten. NULL: all have, and all must beat again for the next call. */
const char *liveness_take_stalled(void);
/* Whether some thread of this process waits for a disk right now. Reads /proc. */
bool liveness_disk_wait(void);
/* The processor time that a thread has used. It grows whenever the thread wakes. */
uint64_t liveness_cpu_ns(pthread_t thread);
