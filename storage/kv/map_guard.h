/* Survives a fault of code that reads a mapped file which may be damaged or cut short. The process's handlers of
 * SIGSEGV and SIGBUS stay in charge of every fault outside of a guarded call. Any thread; a call costs no system call.
 */
#pragma once

#include <stdbool.h>

/* Runs the function. False: it faulted or gave up, and was left at that point. What it held then is lost, so it should
 * hold no lock that others need. Calls do not nest. */
bool map_guard_run(void (*function)(void *arg), void *arg);
/* From now on a fault outside of a guarded call goes to this function first, in the signal's handler. If it returns,
 * the process's handler is next. There is one such function. */
void map_guard_watch(void (*function)(const void *address));
/* Leaves the guarded function as a fault would. It returns if none runs on this thread. */
void map_guard_give_up(void);
