/* This module sends this node's load statistics to the leader of the directory shard: the store's size and free
 * space, and the size, members and request rate of each shard that the node leads. balance/load_stats.h decides when
 * they are due.
 *
 * Guarantees: A new leader of the directory shard gets a full report at the next tick. Large reports are split so
 * that each part fits into an RPC frame.
 *
 * Threads: Only the balancer thread calls this module. Each RPC call blocks for up to 1.5 s.
 *
 * Failures: If sending fails, the statistics are sent again at the next tick. */
#pragma once

#include "proto/schema/placement.pb-c.h"
#include "storage/node/jobs/worker.h"

struct load_sender;

/* Creates the sender. `requests` is an array of request counters, indexed by shard, which other threads increment
 * atomically. */
MUST_CHECK enum err load_sender_new(const struct worker *by, struct writer *writer, const uint32_t *requests,
                                    struct load_sender **out);
void load_sender_free(struct load_sender *l);
/* Sends this node's load statistics to the leader of the directory shard if they are due, and waits for the reply.
 * If they are due and this node is that leader, returns the statistics instead of sending them. They are valid until
 * the next call. Returns NULL in all other cases. */
const Pb__ReadLoadReport *load_sender_tick(struct load_sender *l);
