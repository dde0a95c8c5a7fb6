/* Logs the event process.crashed when a fatal signal arrives, and then lets that signal end the process. A failed
 * assertion arrives as SIGABRT. The report contains no register, data address or memory content, so it cannot reveal
 * mail or secrets. deploy/docs/operating/crashes.md explains how to read it. */
#pragma once

#include <signal.h>

/* Installs the handlers, and gives the calling thread an alternate stack. A signal that already has a handler, such as
 * a sanitizer's, keeps it. Call this before other threads run; later calls do nothing. */
void crash_handlers_install(void);

/* Removes the fatal signals from a set. If a thread blocks them, its faults end the process without a report. */
void crash_signals_remove(sigset_t *set);

/* The handlers run on an alternate stack, so that they can report a stack overflow. Returns the lowest address of a new
 * one, or NULL if there is no memory. */
void *crash_stack_new(void);
/* Makes it the calling thread's alternate stack, unless a sanitizer has given the thread one. */
void crash_stack_use(void *stack);
/* Frees a stack that the calling thread uses, or that no thread uses. */
void crash_stack_free(void *stack);
