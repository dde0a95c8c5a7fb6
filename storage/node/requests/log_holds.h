/* The backups that hold this node's logs (volume_logs_hold). Each hold ends by itself unless it is renewed. A node that
 * stopped with a hold starts with one, which lasts until a backup calls, or for LOG_HOLD_MS_MAX. Any thread. */
#pragma once

#include <pthread.h>

#include "storage/node/local/node_common.h"

#define LOG_HOLD_MS_MAX 60000
#define LOG_HOLDS_MAX 1024

struct log_hold {
    uint64_t run;
    uint64_t until_ms; /* monotonic */
};

struct log_holds {
    const struct node_common *node;
    pthread_mutex_t lock;
    size_t n;
    struct log_hold holds[LOG_HOLDS_MAX];
};

/* Before the volume's first turn. */
void log_holds_init(struct log_holds *h, const struct node_common *n);
void log_holds_fini(struct log_holds *h);
/* The hold of this run lasts for hold_ms from now on; 0 ends it. ERR_INVAL: that is too long. ERR_LIMIT. */
MUST_CHECK enum err log_holds_set(struct log_holds *h, uint64_t run, uint32_t hold_ms);
