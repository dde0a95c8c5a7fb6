/* What apply tells the node of new work in the queue. Events are hints where to look in the index: one may name a
 * parcel that is gone, or whose transaction was aborted. The volume's thread only. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/id.h"

/* In the place of a site: any site may have work. A hold was released, the queue was started, an account's move has
 * ended, or there were more than QUEUE_EVENTS_MAX events. */
#define QUEUE_EVENT_ANY_SITE UINT64_MAX
#define QUEUE_EVENTS_MAX 4096

/* A row was put into the index. An entry that only removes parcels gives an event for QUEUE_INDEX_SITE_LEASES. */
struct queue_event {
    uint64_t site;
    uint64_t due_ms; /* a parcel of the site is due, or its lease ends. 0: it is ready. UINT64_MAX: it is held */
    struct account_id account; /* the parcel's; of merged events the last */
};

/* Begins zeroed. */
struct queue_events {
    struct queue_event *at;
    size_t n;
    size_t cap;
};

void queue_events_fini(struct queue_events *l);
/* An event for the site of the last one is merged into that. Only memory can fail. */
MUST_CHECK enum err queue_events_push(struct queue_events *l, struct queue_event ev);
