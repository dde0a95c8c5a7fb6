/* The chunks of one staged body that are on their way to its shard. A chunk is sent before the earlier ones are
 * answered, so a large mail does not wait for a round trip each time.
 *
 * Storage refuses a chunk that has overtaken another, as happens behind a retry. That chunk is sent again in its turn,
 * and the rest of the body goes one chunk at a time. So it does while the loop has too many chunks on their way.
 *
 * Only on the fibers of one loop. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/base/list.h"

struct chunk_window {
    struct backend *backend;
    struct list chunks; /* in the order of the body */
    unsigned n_chunks;
    struct fiber *waiter;
    bool is_serial;
    bool refuses_packed; /* a leader has done so, and has got that chunk plain */
    enum err failed;     /* the first error, in the order of the body */
};

void chunk_window_init(struct chunk_window *w, struct backend *b);
/* req is a STAGE_CHUNK. It is copied, but for its actor. Returns `failed`, which may be that of an earlier chunk. */
MUST_CHECK enum err chunk_window_send(struct chunk_window *w, const struct backend_request *req);
/* Until no chunk is on its way. Only then may the window be freed. */
void chunk_window_wait(struct chunk_window *w);
