/* A relay's random id, under which it holds its leases and its lock file. */
#pragma once

#include "frontend/relay/state/relay_state.h"

/* Draws the id and locks its file. Without a file it logs a warning, and the relay works as usual. */
void relay_id_take(struct relay *r, const struct relay_lock_dir *dir);
/* This node holds the relay for dead. The relay loses its leases, and takes a new id. */
void relay_id_change(struct relay *r, uint64_t node);
void relay_id_warn_no_lock(const struct relay_config *config, const struct buf *why);
