/* Signs of life of the threads without which a server is useless: event loops and the store's writer. Each counts its
 * turns, also when it has nothing to do, and a watchdog looks at the counts. */
#ifndef PROTO_BASE_PULSE_H
#define PROTO_BASE_PULSE_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "proto/base/list.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The longest that a thread with a pulse may sleep between two beats. */
#define PULSE_MS_MAX 1000

struct pulse {
    struct list node;
    const char *name;
    bool beat; /* atomic: since the last pulses_take that found all alive */
};

/* The thread owns p, and keeps it and the name from pulse_begin to pulse_end. */
void pulse_begin(struct pulse *p, const char *name);
void pulse_end(struct pulse *p);

static inline void pulse_beat(struct pulse *p)
{
    __atomic_store_n(&p->beat, true, __ATOMIC_RELAXED);
}

/* Returns the name of a thread that has not beaten. NULL: all have, and all must beat again for the next call. */
const char *pulses_take(void);
/* Whether some thread of this process waits for a disk right now. Reads /proc. */
bool pulse_disk_wait(void);
/* The processor time that a thread has used. It grows whenever the thread wakes. */
uint64_t pulse_cpu_ns(pthread_t thread);

#ifdef __cplusplus
}
#endif

#endif /* PROTO_BASE_PULSE_H */
