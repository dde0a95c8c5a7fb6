/* A thread with an event loop of its own, for work in the background that calls storage or DNS. */
#ifndef FRONTEND_NET_CHORE_H
#define FRONTEND_NET_CHORE_H

#include <pthread.h>

#include "frontend/net/loop.h"

#ifdef __cplusplus
extern "C" {
#endif

struct chore {
    struct loop *loop; /* more fibers may be started on it */
    bool stopping;     /* of the loop's thread */

    void (*run)(void *arg);
    void *arg;
    pthread_t thread;
    bool running;
    struct loop_task stop_task;
    struct list sleepers;
};

/* Calls run(arg) on a fiber; it returns only when the chore is stopping. The caller calls chore_stop in any case. */
MUST_CHECK enum err chore_start(struct chore *c, const char *name, void (*run)(void *arg), void *arg);
/* Wakes the fibers that sleep, and waits until all have ended. Takes a chore that is only zeroed. */
void chore_stop(struct chore *c);
/* Blocks the fiber. ERR_SHUTDOWN: the chore is stopping. */
MUST_CHECK enum err chore_sleep(struct chore *c, uint64_t ms);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_NET_CHORE_H */
