/* This module opens this node's replicas, and connects each one to the state machine that applies its log entries to
 * the mail store. It also records which shards have committed changes, so that the writer can publish them.
 *
 * Guarantees: Events are returned only after their entries have been committed. A message from another node never
 * opens an empty replica of a shard whose Raft group is still being created.
 *
 * Threads: Only the writer thread may call these functions, except that shards_open and shards_close are called
 * while that thread is not running.
 *
 * Failures: If shards_open fails, the node cannot start. A replica that cannot be opened later is logged and
 * retried. */
#pragma once

#include "storage/apply/fsm.h"
#include "storage/node/local/node_common.h"

struct node_table;
struct shards;

/* Opens every replica that holds data, and the replicas of all shards whose number is below n->replicas_always. If
 * one of those shards has no replica yet, node 1 creates its Raft group with itself as the only voter, and any other
 * node opens an empty replica that waits for the group's leader. `each` is the configuration for every shard's state
 * machine, apart from the shard number. */
MUST_CHECK enum err shards_open(const struct node_common *n, const struct storage_fsm_config *each,
                                struct shards **out);
/* Opens the replicas of newly added shards that have this node among their initial voters, and the replicas for
 * which other nodes have sent messages. Call it between calls to volume_turn. Returns true if replicas may have been
 * opened, in which case volume_turn should run again at once. */
bool shards_open_wanted(struct shards *s, struct node_table *table);
/* Frees the state machines and `s`, which may be NULL. Call it before volume_close. */
void shards_close(struct shards *s);

/* Returns whether any shard has committed entries whose events shards_take_events has not returned yet. */
bool shards_have_events(const struct shards *s);
/* Stores in *out the next shard that has newly committed entries, and in *out_events the account changes that they
 * made. The events are valid until the next volume_turn. Returns false if no such shard is left. */
bool shards_take_events(struct shards *s, struct shard_id *out, const struct storage_event **out_events, size_t *out_n);
/* Stores in *out the next shard whose outgoing mail queue was changed by committed entries, and in *out_events those
 * changes. The events are valid until the next volume_turn. Returns false if no such shard is left. */
bool shards_take_queue_events(struct shards *s, struct shard_id *out, const struct queue_event **out_events,
                              size_t *out_n);
/* Returns whether the directory shard has committed entries, or its replica was replaced, since the last call. Sets
 * *out_tables to true if the node or shard tables may be among the changes. */
bool shards_take_directory_change(struct shards *s, bool *out_tables);
