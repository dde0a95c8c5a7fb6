/* The threads on which a process makes and ends its connections (redial.h). Resolving a name and dialing block, so each
 * attempt needs a thread; a connection that is up, or waits for its next attempt, needs none. Threads start when they
 * are needed and end when they are not. Any thread may call. */
#pragma once

#include "proto/base/list.h"
#include "proto/rpc/transport/socket.h"

#define DIAL_NEVER UINT64_MAX
#define DIAL_THREADS_MAX 64

struct dial_job {
    /* Never on two threads at once. The poller is the thread's. Returns the monotonic time of the next run. */
    uint64_t (*run)(struct dial_job *job, struct rpc_poller *poller);
    /* The pool's. */
    struct list link;
    uint64_t due_ms;
    struct rpc_poller *running; /* NULL: it does not run */
    bool slow;                  /* its last run took long */
    bool stays;
    bool removed;
};

/* Runs the job as soon as possible. 0, or errno. */
MUST_CHECK int dial_pool_add(struct dial_job *job);
/* Runs it again as soon as possible, but not before a run that is under way has ended. */
void dial_pool_wake(struct dial_job *job);
/* From within a run that may last for ever: its thread does not count towards DIAL_THREADS_MAX. */
void dial_pool_stay(struct dial_job *job);
/* Interrupts a run and waits for its end. Later wakes do nothing. */
void dial_pool_remove(struct dial_job *job);
