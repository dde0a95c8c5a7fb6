/* Fibers: commands are straight-line code on small pooled stacks (mmap with a guard page). A fiber belongs to one loop
 * (thread) for life and runs only there. Only a running command has one; idle connections have none.
 *
 * Blocking points are few and named: conn_read, conn_write (back-pressure, yield), conn_pause, backend_call,
 * fiber_sleep, fiber_yield and fiber_park itself. Everything else runs to completion. Switches are annotated for ASan
 * and TSan. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/err.h"

struct loop;
struct fiber;

#define FIBER_STACK_BYTES (128 * 1024) /* reserved; only touched pages cost memory, pooled stacks are trimmed */

typedef void (*fiber_fn)(void *arg);

/* Starts fn(arg) on a pooled fiber; it runs until its first park before this returns when called from the loop itself,
 * or is queued when called from another fiber. ERR_LIMIT: the loop has no place for it now, by its own limit or because
 * the system maps no further stack. */
MUST_CHECK enum err fiber_spawn(struct loop *loop, fiber_fn fn, void *arg);

/* The running fiber, NULL on the loop's own stack. */
struct fiber *fiber_self(void);
struct loop *fiber_loop(void);

/* Suspends the running fiber until fiber_wake. A wake that comes before the park is kept (one), so there is no lost
 * wakeup: callers re-check their condition in a loop. */
void fiber_park(void);
/* Makes a parked fiber runnable in its loop's next round. Only from the fiber's own loop thread; other threads use
 * loop_post. */
void fiber_wake(struct fiber *f);
/* Returns after ms milliseconds. */
void fiber_sleep(uint64_t ms);
/* For loops over what a client sizes: lets the others on this event loop go on when the running fiber has had its few
 * milliseconds, else returns at once. Costs a look at the clock, so call it for each microsecond of work, not for each
 * byte. Does nothing on the loop's own stack. */
void fiber_yield(void);
