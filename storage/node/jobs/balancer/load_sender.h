/* Sends this node's load statistics to the directory's leader: its store, and size, members and requests of the shards
 * that it leads (balance/load_stats.h says when). The balancer's thread. */
#pragma once

#include "proto/schema/placement.pb-c.h"
#include "storage/node/jobs/worker.h"

struct load_sender;

/* `requests` has a counter for each shard, which other threads raise. */
MUST_CHECK enum err load_sender_new(const struct worker *by, struct writer *writer, const uint32_t *requests,
                                    struct load_sender **out);
void load_sender_free(struct load_sender *l);
/* Sends the statistics if they are due, and waits for the answer. If this node leads the directory, it returns them
 * instead, valid until the next call. Otherwise NULL. */
const Pb__ReadLoadReport *load_sender_tick(struct load_sender *l);
