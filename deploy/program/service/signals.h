/* SIGTERM and SIGINT stop a role, and SIGHUP reloads it. No handler runs: the main thread asks for them. */
#pragma once

#include <stdbool.h>

/* Blocks the signals in this thread, and so in all threads that it starts. Call this first. */
void signals_block(void);
/* Waits at most this long for SIGTERM or SIGINT. A SIGHUP stays pending until the role serves. */
bool signals_stop_wait(unsigned ms);
/* Returns a descriptor that is readable while one of the three is pending, or -1. */
int signals_open(void);
/* Does not wait. */
enum signals_seen { SIGNAL_NONE, SIGNAL_RELOAD, SIGNAL_STOP };
enum signals_seen signals_take(void);
