/* Drives the cross copies of the shards that this node leads (storage/driver/cross_driver.h), on one thread. It never
 * waits for an answer, so a target that is slow or away holds up no other. */
#pragma once

#include "storage/node/jobs/worker.h"

struct cross_copies;

MUST_CHECK enum err cross_copies_new(const struct worker *by, struct cross_copies **out);
MUST_CHECK enum err cross_copies_start(struct cross_copies *c);
/* Waits for the requests that are out. Both take NULL. */
void cross_copies_stop(struct cross_copies *c);
void cross_copies_free(struct cross_copies *c);

/* A cross copy was started. Any thread. */
void cross_copies_wake(struct cross_copies *c);
