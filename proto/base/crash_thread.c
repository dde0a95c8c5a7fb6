#include "proto/base/crash_thread.h"

#include <stddef.h>
#include <sys/mman.h>

#define CRASH_STACK_BYTES ((size_t)128 << 10) /* Unused pages of the stack take no memory. */
#define CRASH_GUARD_BYTES ((size_t)64 << 10)  /* The guard's size is a multiple of every page size. */

static const char *const fatal_signal_names[NSIG] = {
    [SIGSEGV] = "SIGSEGV", [SIGBUS] = "SIGBUS",   [SIGILL] = "SIGILL", [SIGFPE] = "SIGFPE",
    [SIGABRT] = "SIGABRT", [SIGTRAP] = "SIGTRAP", [SIGSYS] = "SIGSYS",
};

const char *crash_signal_name(int number)
{
    return fatal_signal_names[number];
}

void crash_signals_remove(sigset_t *set)
{
    for (int number = 1; number < NSIG; number++) {
        if (fatal_signal_names[number] != NULL) {
            (void)sigdelset(set, number);
        }
    }
}

void *crash_stack_new(void)
{
    char *map = mmap(NULL, CRASH_STACK_BYTES + CRASH_GUARD_BYTES, PROT_NONE,
                     MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (map == MAP_FAILED) {
        return NULL;
    }
    void *stack = map + CRASH_GUARD_BYTES;
    if (mprotect(stack, CRASH_STACK_BYTES, PROT_READ | PROT_WRITE) != 0) {
        crash_stack_free(stack);
        return NULL;
    }
    return stack;
}

void crash_stack_use(void *stack)
{
    stack_t now;
    if (sigaltstack(NULL, &now) == 0 && (now.ss_flags & SS_DISABLE) != 0) {
        (void)sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = CRASH_STACK_BYTES}, NULL);
    }
}

void crash_stack_free(void *stack)
{
    stack_t now;
    if (sigaltstack(NULL, &now) == 0 && now.ss_sp == stack) {
        (void)sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
    }
    (void)munmap((char *)stack - CRASH_GUARD_BYTES, CRASH_STACK_BYTES + CRASH_GUARD_BYTES);
}
