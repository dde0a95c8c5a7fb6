/* A frontend's relays. Without relay.enabled, one thread delivers to our own users. */
#pragma once

#include "deploy/config/config.h"
#include "frontend/relay/relay.h"

struct script_config;
struct sources;

struct sending {
    struct router *router;
    struct relays *relays;
    struct buf warn_text, full_text, lock_dir;
};

/* Takes backend and signer from scripts. The caller has zeroed s, and calls sending_stop in any case, before it closes
 * the backend and the sources. has_store: the process is a storage node too. */
MUST_CHECK enum err sending_start(const struct config *c, const struct script_config *scripts, struct sources *sources,
                                  enum io_backend io, bool has_store, struct sending *s, struct buf *why);
void sending_stop(struct sending *s);
/* relay.connections_max, and no more than a quarter of the files that the process may open. */
uint32_t sending_connections_max(const struct config *c);
