/* Threads that share work. The owner keeps the work, in whatever order it likes, under the pool's lock; an idle thread
 * asks for the next piece. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

struct pool;

struct pool_config {
    const char *name; /* of its threads, as for thread_create */
    uint32_t threads;
    int niceness;        /* of its threads */
    size_t memory_bytes; /* of each thread's own */
    void *owner;         /* given to all of these: */
    /* With the lock held: the next piece of work. NULL: there is none that a thread may take now. */
    void *(*take)(void *owner);
    void (*run)(void *owner, void *memory, void *work);
    /* Before a thread's first work, and after its last. May be NULL. */
    void (*begin)(void *owner, void *memory);
    void (*end)(void *owner, void *memory);
};

/* ERR_NOMEM also when the system gives no thread. */
MUST_CHECK enum err pool_open(const struct pool_config *cfg, struct pool **out);
/* Runs what there is to take, and ends the threads. Nobody adds work any more. */
void pool_close(struct pool *p);

/* Around every look at the owner's work. */
void pool_lock(struct pool *p);
void pool_unlock(struct pool *p);
/* With the lock held: there is work that an idle thread may take. */
void pool_wake(struct pool *p);
