/* The thread that drives added shards and splits: founding.h, splits.h and large_shards.h. It waits for other nodes,
 * which the maintenance thread must not. */
#pragma once

#include "storage/node/jobs/worker.h"

struct balancer;
struct growth;

/* Starts the thread. The volume's runs. */
MUST_CHECK enum err growth_open(const struct worker *by, struct balancer *balancer, struct growth **out);
/* Ends it, while the volume's thread still runs. NULL is fine. */
void growth_close(struct growth *g);
