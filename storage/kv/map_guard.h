/* Lets the process survive a memory fault in code that reads a mapped file, which may be damaged or truncated. On
 * first use, the module installs handlers for SIGSEGV and SIGBUS.
 *
 * Guarantees: A fault outside a guarded call still reaches the handler that the process had before. After the first
 * use, a guarded call that does not fault makes no system call.
 *
 * Threads: Any thread may make guarded calls, but they must not be nested.
 *
 * Failures: A fault leaves the guarded function by siglongjmp, without any cleanup. Memory and locks that the
 * function held are never released. */
#pragma once

#include <stdbool.h>

/* Calls function(arg). Returns false if the function was abandoned because it faulted or called map_guard_give_up.
 * Its resources are then leaked, so it should hold no lock that other code needs. Calls must not be nested. */
bool map_guard_run(void (*function)(void *arg), void *arg);
/* Registers `function` to be called from the signal handler, with the faulting address, for each fault outside a
 * guarded call. If it returns, the process's previous handler runs next. A later registration replaces an earlier
 * one. */
void map_guard_watch(void (*function)(const void *address));
/* Abandons the function that map_guard_run is running on this thread, as a fault would. Returns only if this thread
 * is not in a guarded call. */
void map_guard_give_up(void);
