/* What the commands about nodes and shards share. */
#ifndef DEPLOY_PROGRAM_VERBS_CLUSTER_NODES_H
#define DEPLOY_PROGRAM_VERBS_CLUSTER_NODES_H

#include "deploy/program/verbs/cluster/map_facts.h"
#include "deploy/program/verbs/verb.h"

/* The leaders hear of a drain with a delay, and may give the node replicas until then. */
#define VERB_DRAIN_HEARD_MS 3000

/* Whether the shard is settled and none of its nodes is down. */
bool verb_shard_whole(const Pb__ReadShardResult *s);
/* Reads a node id from an argument. False: it is none, and the reason was printed. */
bool verb_node_id(const char *text, uint64_t *out);
/* Changes a row of the node table; explains a refusal and gives the exit status. */
int verb_node_set(struct verb *v, const char *what, Pb__OpNodeSet *op);
/* Sends the change, with its words for the audit log. out_reply may be NULL. */
MUST_CHECK enum err verb_node_write(struct verb *v, const Pb__OpNodeSet *op, ProtobufCMessage **out_reply);
/* As old_fail. If the cluster's level is too low for the command, it says so. */
int old_level_fail(const char *what, const char *name, enum err e);
/* A shard's group, asked of its leader; in the arena. */
MUST_CHECK enum err verb_shard(struct verb *v, uint32_t shard, const Pb__ReadShardResult **out);
/* Reads a shard's number from an argument. False: it is none, and the reason was printed. */
bool verb_shard_number(struct verb *v, const char *text, uint32_t *out);
/* Pins a shard; explains a refusal and gives the exit status. */
int verb_shard_set(struct verb *v, const char *what, const Pb__OpShardSet *op);
/* Waits until the shard's leader says that the group is as wanted and done(group, arg), printing what changes. */
int verb_shard_wait(struct verb *v, const char *what, uint32_t shard,
                    bool (*done)(const Pb__ReadShardResult *s, uint64_t arg), uint64_t arg);
/* A row of `shard status` (ctl_out.h). */
void verb_shard_print(struct verb *v, const Pb__ReadShardResult *s);
/* The number of shards that the node has a replica of. The directory's standby does not count, as it holds no mail and
 * no vote. */
MUST_CHECK enum err verb_node_holds(struct verb *v, uint64_t node, uint32_t *out_shards);

#endif /* DEPLOY_PROGRAM_VERBS_CLUSTER_NODES_H */
