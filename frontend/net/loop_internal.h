/* The inside of a loop, for the other files of frontend/net only. */
#pragma once

#include "frontend/net/conn_share.h"
#include "frontend/net/fiber.h"
#include "frontend/net/fiber_switch.h"
#include "frontend/net/io.h"
#include "frontend/net/loop.h"
#include "frontend/net/wheel.h"

/* Work of the loop itself, done on its stack before it waits for the kernel again. In a list at most once: loop_defer
 * does nothing when it is queued already. The user's memory; loop_defer_cancel before it goes away. */
struct loop_defer {
    struct list node;
    void (*fn)(struct loop *l, struct loop_defer *d);
};

void loop_defer_init(struct loop_defer *d, void (*fn)(struct loop *l, struct loop_defer *d));
void loop_defer(struct loop *l, struct loop_defer *d);
void loop_defer_cancel(struct loop_defer *d);

/* The fibers of one loop. */
struct fiber_pool {
    struct list ready;    /* runnable, in the order of their wakes */
    struct list yielding; /* runnable, but their time slice is over: one of them goes on in each round */
    struct list idle;     /* no work; the most recently used first */
    struct list waiting;  /* loop_defer that want a fiber when the limit was reached */
    struct list clients;  /* connections whose fiber waits for the client; the one that was silent longest first */
    unsigned n_clients;
    struct fiber *running;
    uint64_t until_ms;     /* when the running fiber has had its time; 0: it has not asked yet */
    struct fiber *reserve; /* a stack that only operators' connections get */
    struct fiber_switch loop_switch;
    void *loop_fake_stack; /* sanitizers: the loop's own stack */
    const void *loop_stack;
    size_t loop_stack_bytes;
    void *loop_tsan;
    unsigned in_use; /* atomic; only the loop's thread changes it */
    unsigned max;
    unsigned mapped_max; /* below max after the system refused to map a stack, for a while */
    struct loop_timer trim;
    struct loop_timer remap;
};

void fiber_pool_init(struct loop *l, unsigned fibers_max);
/* Unmaps every stack. Fibers that are still parked are abandoned: what their stacks own is lost. */
void fiber_pool_fini(struct loop *l);
/* Runs the fibers that were runnable at the call, and one of those that yield. */
void fiber_pool_run(struct loop *l);
bool fiber_pool_can_run(const struct loop *l);
/* As fiber_spawn. operators: beyond the limit, and from the reserve. */
MUST_CHECK enum err fiber_pool_spawn(struct loop *l, fiber_fn fn, void *arg, bool operators);
/* Defers d as soon as fiber_spawn can succeed again (after its ERR_LIMIT); loop_defer_cancel gives up. d may find that
 * it needs no fiber any more: then the next one's turn comes in the next round. */
void fiber_pool_wait(struct loop *l, struct loop_defer *d);
/* Defers as many of the waiting ones as fibers are free. */
void fiber_pool_feed(struct loop *l);
bool fiber_pool_can_feed(const struct loop *l);

/* A loop's part in the budget of its connections (conn_budget.c). */
struct loop_budget {
    struct conn_budget *shared;
    uint64_t bytes;
    struct list holding; /* connections that count; the one that has stood still for the longest first */
    struct list waiting; /* reservations */
    struct conn_shares shares;
    struct loop_timer timer;
};

struct loop {
    struct io *io;
    struct queue posted;
    struct wheel wheel;
    struct list deferred;
    struct fiber_pool fibers;
    struct loop_budget budget;
    uint64_t now_ms;
    unsigned index;
    unsigned posting; /* atomic: threads that are in loop_post */
    bool asleep;      /* atomic: it waits for the kernel, and no poster has woken it yet */
    bool stop;        /* atomic */
};

/* The loop that this thread runs, NULL elsewhere. */
struct loop *loop_current(void);
