/* The configuration of a process's relays. */
#pragma once

#include <stdint.h>

#include "frontend/net/loop.h"
#include "proto/base/err.h"
#include "proto/base/slice.h"
#include "proto/mail/queue_lease.h"

#define RELAY_WARNING_BYTES_MAX (16 * 1024) /* of the text of a warning */

struct backend;
struct router;
struct script_config;
struct sources;
struct submit_config;

/* Where the relays run: the fields of QueueRelayHost. */
struct relay_host_config {
    char name[QUEUE_RELAY_NAME_BYTES_MAX + 1];
    char pod_uid[QUEUE_POD_LABEL_BYTES_MAX + 1];
    char pod_namespace[QUEUE_POD_LABEL_BYTES_MAX + 1];
};

/* What the pointers name outlives the relays. The numbers are those of the keys relay.*. */
struct relay_config {
    struct backend *backend;
    struct router *router;   /* NULL: nothing is sent to other servers, and only local mail and notices are taken */
    struct sources *sources; /* for the mail of remote accounts */
    const char *hostname;
    const struct script_config *scripts; /* for mail to our own users */
    const struct submit_config *submit;  /* for DSNs that leave */
    struct slice warn_text, full_text;   /* of the files quota.*_file; empty: our own */
    enum io_backend io;                  /* decided: not AUTO */
    const char *lock_dir;                /* see relay_lock.h */
    bool lock_dir_in_store;              /* it lies in the data directory of this process's storage node */
    struct relay_host_config host;
    unsigned threads;
    uint32_t connections_max; /* of all threads */
    uint32_t site_connections_max;
    uint32_t lease_ms;
    uint64_t retry_first_ms, retry_max_ms;
    uint64_t connect_timeout_ms, timeout_ms;
    uint64_t drain_ms;
};
