/* The input of the SMTP client: a message, its route, and the callbacks through which the caller takes part. */
#pragma once

#include "frontend/relay/client/relay_envelope.h"
#include "frontend/relay/client/relay_status.h"
#include "frontend/route/route.h"

typedef enum err (*relay_write_fn)(void *to, struct slice bytes);

/* All of these run on the client's fiber, and get relay_delivery.user. */
struct relay_hooks {
    /* Passes the next chunk of the body to `write`, and advances the offset. Called only for a body that is not in
     * memory. May block. */
    enum err (*read_body)(void *user, uint32_t *io_offset, relay_write_fn write, void *to);
    /* The present time, for DELIVERBY. */
    uint64_t (*wall_ms)(void *user);
    /* True: this hop must not be tried now. The callback has then set the statuses. */
    bool (*skip_hop)(void *user, const struct route_hop *hop);
    /* A session was opened, or could not be. True: no further hop is tried. */
    bool (*after_open)(void *user, const struct route_hop *hop, bool opened);
    /* The server has been offered the message, and the statuses have its replies. */
    void (*after_transaction)(void *user, const struct route_hop *hop);
    /* Blocks until the final dot may be sent, which then happens at once. False: the message is abandoned. */
    bool (*await_dot)(void *user);
    /* Passes the whole message to `write` in 7 bits and short lines, with our signatures renewed. ERR_UNSUPPORTED:
     * nothing was written, since there is no signature that can be renewed. May block, and may be NULL. */
    enum err (*write_downgraded)(void *user, bool utf8, relay_write_fn write, void *to);
};

struct relay_delivery {
    struct relay_message message;
    const struct route_query *query;
    const struct route *route;
    const struct relay_hooks *hooks;
    void *user;
    struct relay_statuses *statuses; /* the output; one for each recipient of the message */
};
