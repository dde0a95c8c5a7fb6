/* Threads for work that blocks, at a low priority. Each client has a queue of its own, and the queues take turns. A
 * client gets a further thread only while more are idle than it has. All strangers together get half of the threads at
 * most. Work also waits for the memory that it will take, of which a client has a share. Any thread. */
#pragma once

#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/list.h"

#define API_QUEUE_WAITING_MAX 256 /* of one client */
#define API_QUEUE_WORK_BYTES_MAX ((uint64_t)64 << 20)

struct api_queue;
struct api_client_queue;

struct api_work {
    uint64_t client; /* a tenant, a role without a scope, or a stranger's address */
    bool stranger;
    /* On one of the threads. The queue does not look at the work again. */
    void (*run)(struct api_work *w);
    uint64_t bytes; /* that it takes while it runs; at most API_QUEUE_WORK_BYTES_MAX */

    struct list node;
    struct api_client_queue *queue;
};

MUST_CHECK enum err api_queue_open(const char *name, uint32_t threads, struct api_queue **out);
/* Runs what waits. NULL is fine. */
void api_queue_close(struct api_queue *q);
/* ERR_THROTTLED: too much of its client's work waits. ERR_NOMEM. */
MUST_CHECK enum err api_queue_add(struct api_queue *q, struct api_work *w);
