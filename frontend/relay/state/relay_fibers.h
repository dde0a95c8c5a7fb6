/* Wait lists and fiber pools. One loop; no locks. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "frontend/net/loop.h"
#include "proto/base/list.h"

/* Parks the fiber in the list until relay_wake_all or fiber_wake, for `ms` at most. Callers check their condition in a
 * loop. */
void relay_wait(struct list *waiters, uint64_t ms);
void relay_wake_all(struct list *waiters);

/* A queue of jobs that may block, and the fibers that run them. Another fiber starts only when all others are blocked.
 */
struct relay_pool {
    struct loop *loop;
    void (*work)(struct list *job);
    struct list jobs;
    unsigned fibers, fibers_max;
    struct loop_task task;
    bool posted;
};

void relay_pool_init(struct relay_pool *pool, struct loop *loop, unsigned fibers_max, void (*work)(struct list *job));
void relay_pool_add(struct relay_pool *pool, struct list *job);
/* Starts the fibers that are missing. Call it now and then, since the system may have had no stack for one. */
void relay_pool_start(struct relay_pool *pool);
