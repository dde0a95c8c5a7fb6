/* Prepares a thread so that its crash can be reported (crash.h): its signal mask and its alternate stack. */
#pragma once

#include <signal.h>

/* Returns the name of a fatal signal, or NULL for any other number below NSIG. */
const char *crash_signal_name(int number);

/* Removes the fatal signals from a set. If a thread blocks them, its faults end the process without a report. */
void crash_signals_remove(sigset_t *set);

/* The handlers run on an alternate stack, so that they can report a stack overflow. Returns the lowest address of a new
 * one, or NULL if there is no memory. */
void *crash_stack_new(void);
/* Makes it the calling thread's alternate stack, unless a sanitizer has given the thread one. */
void crash_stack_use(void *stack);
/* Frees a stack that the calling thread uses, or that no thread uses. */
void crash_stack_free(void *stack);
