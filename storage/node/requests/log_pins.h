/* The backups that pin this node's logs (volume_logs_pin). Each pin ends by itself unless it is renewed. A node that
 * stopped with a pin starts with one, which lasts until a backup calls, or for LOG_PIN_MS_MAX. Any thread. */
#pragma once

#include <pthread.h>

#include "storage/node/local/node_common.h"

#define LOG_PIN_MS_MAX 60000
#define LOG_PINS_MAX 1024

struct log_pin {
    uint64_t run;
    uint64_t until_ms; /* monotonic */
};

struct log_pins {
    const struct node_common *node;
    pthread_mutex_t lock;
    size_t n;
    struct log_pin pins[LOG_PINS_MAX];
};

/* Before the volume's first turn. */
void log_pins_init(struct log_pins *h, const struct node_common *n);
void log_pins_fini(struct log_pins *h);
/* The pin of this run lasts for pin_ms from now on; 0 ends it. ERR_INVAL: that is too long. ERR_LIMIT. */
MUST_CHECK enum err log_pins_set(struct log_pins *h, uint64_t run, uint32_t pin_ms);
