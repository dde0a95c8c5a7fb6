/* The replicas of the shards on this node: the volume steps them, and they apply entries to the mail store. The
 * volume's thread only, but for opening and closing. */
#pragma once

#include "storage/apply/fsm.h"
#include "storage/node/local/node_common.h"

struct node_table;
struct shards;

/* Opens the replicas that hold something, and those of node_common.replicas_always. Of these, node 1 founds the groups
 * that are missing, as their only voter; on other nodes a new replica waits for the group's leader. `each` configures
 * their state machines, but for the shard. */
MUST_CHECK enum err shards_open(const struct node_common *n, const struct storage_fsm_config *each,
                                struct shards **out);
/* Between turns: opens the replicas of added shards that have this node among their first voters, and those that other
 * nodes have sent messages for. True: they may need a turn. */
bool shards_open_wanted(struct shards *s, struct node_table *table);
/* Before volume_close. */
void shards_close(struct shards *s);

/* Whether committed entries have events that were not taken yet. */
bool shards_have_events(const struct shards *s);
/* The events of one such shard, valid until the next turn. False: there is none. */
bool shards_take_events(struct shards *s, struct shard_id *out, const struct storage_event **out_events, size_t *out_n);
/* The same for the events of a shard's queue. */
bool shards_take_queue_events(struct shards *s, struct shard_id *out, const struct queue_event **out_events,
                              size_t *out_n);
/* True once after entries of the directory were committed, or its replica was replaced. */
/* *out_tables: rows of nodes or shards may be among the changes. */
bool shards_take_directory_change(struct shards *s, bool *out_tables);
