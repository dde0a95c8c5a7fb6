/* The relays of a process: they take mail from the queue, send it to other servers, and commit the results. Each
 * has a thread and an event loop of its own. These calls are the main thread's. */
#pragma once

#include "frontend/relay/state/relay_config.h"

struct relays;

/* ERR_NOMEM; ERR_LIMIT or ERR_IO when the system gives no thread or event loop. */
MUST_CHECK enum err relays_start(const struct relay_config *config, struct relays **out);
/* Returns at once. No more mail is taken, what has not begun goes back to the queue, and transactions have drain_ms to
 * end. It stops the router. NULL is fine, here and below. */
void relays_drain(struct relays *all);
/* Drains, waits for that, and frees. */
void relays_stop(struct relays *all);
