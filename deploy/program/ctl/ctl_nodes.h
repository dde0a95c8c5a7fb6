/* What the commands about nodes and shards share. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_NODES_H
#define DEPLOY_PROGRAM_CTL_CTL_NODES_H

#include "deploy/program/ctl/ctl.h"

/* The leaders hear of a drain with a delay, and may give the node replicas until then. */
#define CTL_DRAIN_HEARD_MS 3000

/* "member", "draining", "away" (not reached for long), "waiting" (nobody has claimed the row yet) or "removed". */
const char *ctl_node_state(const Pb__ReadMapResult *map, const Pb__NodeRow *row);
/* What keeps the node from leading, or NULL: "full"; "+600.0s", in the arena. */
const char *ctl_node_disk(const Pb__ReadMapResult *map, const Pb__NodeRow *row);
const char *ctl_node_clock(struct ctl *c, const Pb__ReadMapResult *map, const Pb__NodeRow *row);
/* The cluster's setting. */
uint32_t ctl_replicas(const Pb__ReadMapResult *map);
/* Whether the member does not answer the node that was asked. */
bool ctl_node_is_down(const Pb__ReadMapResult *map, const Pb__NodeRow *row);
/* How many members do not answer the node that was asked. */
size_t ctl_nodes_down(const Pb__ReadMapResult *map);
/* How many members have joined and were not removed. */
size_t ctl_members(const Pb__ReadMapResult *map);
/* Whether the shard has no leader because half of the nodes or more are down. Prints which on stderr. */
bool ctl_no_majority(struct ctl *c, struct shard_id shard);
/* Whether the shard is settled and none of its nodes is down. */
bool ctl_shard_whole(const Pb__ReadShardResult *s);
/* Reads a node id from an argument. False: it is none, and the reason was printed. */
bool ctl_node_id(const char *text, uint64_t *out);
/* Changes a row of the node table; explains a refusal and gives the exit status. */
int ctl_node_set(struct ctl *c, const char *what, Pb__OpNodeSet *op);
/* Sends the change, with its words for the audit log. out_reply may be NULL. */
MUST_CHECK enum err ctl_node_write(struct ctl *c, const Pb__OpNodeSet *op, ProtobufCMessage **out_reply);
/* As ctl_fail. If the cluster's level is too low for the command, it says so. */
int ctl_level_fail(const char *what, const char *name, enum err e);
/* A shard's group, asked of its leader; in the arena. */
MUST_CHECK enum err ctl_shard(struct ctl *c, uint32_t shard, const Pb__ReadShardResult **out);
/* Reads a shard's number from an argument. False: it is none, and the reason was printed. */
bool ctl_shard_number(struct ctl *c, const char *text, uint32_t *out);
/* Pins a shard; explains a refusal and gives the exit status. */
int ctl_shard_set(struct ctl *c, const char *what, const Pb__OpShardSet *op);
/* Waits until the shard's leader says that the group is as wanted and done(group, arg), printing what changes. */
int ctl_shard_wait(struct ctl *c, const char *what, uint32_t shard,
                   bool (*done)(const Pb__ReadShardResult *s, uint64_t arg), uint64_t arg);
/* A row of `shard status` (ctl_out.h). */
void ctl_shard_print(struct ctl *c, const Pb__ReadShardResult *s);
/* The number of shards that the node has a replica of. The directory's standby does not count, as it holds no mail and
 * no vote. */
MUST_CHECK enum err ctl_node_holds(struct ctl *c, uint64_t node, uint32_t *out_shards);

#endif /* DEPLOY_PROGRAM_CTL_CTL_NODES_H */
