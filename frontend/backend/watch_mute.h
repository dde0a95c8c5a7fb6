/* A session that reports changes only in answer to a command need not be woken by them. */
#pragma once

#include <stdbool.h>

struct backend_watch;

/* A muted watch keeps track of its account, but does not wake its connection, also not later for what happened
 * meanwhile. So the session unmutes it first, and then reads. A new watch is not muted. w may be NULL. */
void backend_watch_mute(struct backend_watch *w, bool muted);
