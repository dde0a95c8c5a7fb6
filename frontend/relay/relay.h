/* The relays of a process: they take mail from the queue, send it to other servers, and report what became of it. Each
 * has a thread and an event loop of its own. These calls are the main thread's. */
#ifndef FRONTEND_RELAY_RELAY_H
#define FRONTEND_RELAY_RELAY_H

#include <stdint.h>

#include "frontend/net/loop.h"
#include "proto/base/err.h"
#include "proto/base/slice.h"

#ifdef __cplusplus
extern "C" {
#endif

#define RELAY_WARNING_BYTES_MAX (16 * 1024) /* of the text of a warning */

struct backend;
struct relays;
struct router;
struct script_config;
struct submit_config;

/* What the pointers name outlives the relays. The numbers are those of the keys relay.*. */
struct relay_config {
    struct backend *backend;
    struct router *router; /* NULL: nothing is sent to other servers, and only local mail and notices are taken */
    const char *hostname;
    const struct script_config *scripts; /* for mail to our own users */
    const struct submit_config *submit;  /* for DSNs that leave */
    struct slice warn_text, full_text;   /* of the files quota.*_file; empty: our own */
    enum io_backend io;                  /* decided: not AUTO */
    unsigned threads;
    uint32_t connections_max; /* of all threads */
    uint32_t site_connections_max;
    uint32_t lease_ms;
    uint64_t retry_first_ms, retry_max_ms;
    uint64_t connect_timeout_ms, timeout_ms;
    uint64_t drain_ms;
};

/* ERR_NOMEM; ERR_LIMIT or ERR_IO when the system gives no thread or event loop. */
MUST_CHECK enum err relays_start(const struct relay_config *config, struct relays **out);
/* Returns at once. No more mail is taken, what has not begun goes back to the queue, and transactions have drain_ms to
 * end. It stops the router. NULL is fine, here and below. */
void relays_drain(struct relays *all);
/* Drains, waits for that, and frees. */
void relays_stop(struct relays *all);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_RELAY_RELAY_H */
