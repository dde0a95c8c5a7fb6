/* Sets up a thread's signal mask and alternate signal stack, so that a crash can be reported (crash.h). */
#pragma once

#include <signal.h>

/* Returns the name of a fatal signal, or NULL for any other number below NSIG. */
const char *crash_signal_name(int number);

/* Removes the fatal signals from a set. If a thread blocks them, its faults end the process without a report. */
void crash_signals_remove(sigset_t *set);

/* The handlers run on an alternate stack, so that they can report a stack overflow. Returns the lowest address of a new
 * one, or NULL if there is no memory. */
void *crash_stack_new(void);
/* Installs the stack as the calling thread's alternate signal stack, unless a sanitizer has installed one. */
void crash_stack_use(void *stack);
/* Frees an alternate signal stack. No thread other than the caller may be using the stack. */
void crash_stack_free(void *stack);
