/* This module tracks the backups that have pinned this node's Raft logs. A pin keeps the logs from being trimmed
 * while a backup runs (volume_logs_pin).
 *
 * Guarantees: The logs stay pinned until the last pin ends. Each pin expires after at most LOG_PIN_MS_MAX unless it
 * is renewed, so a backup that crashes cannot pin the logs forever.
 *
 * Threads: Any thread may call log_pins_set. It holds a mutex, and may block while it creates or deletes the file
 * `node.hold`.
 *
 * Failures: A node that stops or crashes while its logs are pinned restarts with a pin, which lasts until a backup
 * calls again or for LOG_PIN_MS_MAX. A failure to write `node.hold` is ignored. */
#pragma once

#include <pthread.h>

#include "storage/node/local/node_common.h"

#define LOG_PIN_MS_MAX 60000
#define LOG_PINS_MAX 1024

struct log_pin {
    uint64_t run;
    /* When this pin, which keeps the Raft logs from being trimmed, expires on the monotonic clock. */
    uint64_t until_ms;
};

struct log_pins {
    const struct node_common *node;
    pthread_mutex_t lock;
    size_t n;
    struct log_pin pins[LOG_PINS_MAX];
};

/* Initializes `h`. If a backup was keeping the Raft logs from being trimmed when the node last ran, restores that
 * protection. Call it before the first call to volume_turn. */
void log_pins_init(struct log_pins *h, const struct node_common *n);
void log_pins_fini(struct log_pins *h);
/* Pins the Raft logs, which keeps them from being trimmed, for the next pin_ms on behalf of the backup run `run`. If
 * pin_ms is 0, releases that run's pin. Returns ERR_INVAL if pin_ms exceeds LOG_PIN_MS_MAX, and ERR_LIMIT if
 * LOG_PINS_MAX other runs already hold pins. */
MUST_CHECK enum err log_pins_set(struct log_pins *h, uint64_t run, uint32_t pin_ms);
