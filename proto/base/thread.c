#include "proto/base/thread.h"

#include <sched.h>
#include <string.h>

#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/crash_thread.h"

#define YIELD_INTERVAL_US 200

/* The function that a new thread runs. It is passed at the start of the thread's signal stack, because freeing a
 * separate allocation would make every thread use the allocator. */
struct thread_entry {
    void *(*run)(void *arg);
    void *arg;
};

static void *thread_enter(void *crash_stack)
{
    const struct thread_entry entry = *(const struct thread_entry *)crash_stack;
    crash_stack_use(crash_stack);
    void *result = entry.run(entry.arg);
    crash_stack_free(crash_stack);
    return result;
}

enum err thread_create(const char *name, void *(*run)(void *arg), void *arg, pthread_t *out)
{
    ASSERT(name != NULL && strncmp(name, "pb-", 3) == 0 && strlen(name) < THREAD_NAME_BYTES);
    void *crash_stack = crash_stack_new();
    TRY_ALLOC(crash_stack);
    *(struct thread_entry *)crash_stack = (struct thread_entry){run, arg};
    if (pthread_create(out, NULL, thread_enter, crash_stack) != 0) {
        crash_stack_free(crash_stack);
        return ERR_NOMEM;
    }
    (void)pthread_setname_np(*out, name); /* fails only without /proc, or if the thread has ended */
    return OK;
}

void thread_signals_block(sigset_t *out_before)
{
    sigset_t blocked;
    (void)sigfillset(&blocked);
    crash_signals_remove(&blocked);
    (void)pthread_sigmask(SIG_SETMASK, &blocked, out_before);
}

void thread_yield_often(uint64_t *io_last_us)
{
    if (clock_perf_us() - *io_last_us >= YIELD_INTERVAL_US) {
        (void)sched_yield();
        *io_last_us = clock_perf_us();
    }
}
