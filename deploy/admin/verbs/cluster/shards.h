/* A shard's group of replicas: reads it, pins it, and waits for it. */
#pragma once

#include "deploy/admin/verbs/cluster/damage.h"

/* The `check` of a shard's number, which asks the cluster. The second one refuses 0, the directory. */
MUST_CHECK enum err verb_shard_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out);
MUST_CHECK enum err verb_account_shard_check(struct verb *v, const struct verb_param *p, const char *text,
                                             uint64_t *out);

/* As the shard's leader has it; in the arena. */
MUST_CHECK enum err verb_shard(struct verb *v, uint32_t shard, const Pb__ReadShardResult **out);
bool verb_shard_has_voter(const Pb__ReadShardResult *s, uint64_t node);
/* Whether the shard is settled and none of its replicas is down, damaged or being rebuilt. */
bool verb_shard_whole(const Pb__ReadShardResult *s, const struct verb_unsound *unsound);

extern const struct verb_cell verb_shard_cells[];
void verb_shard_row(struct verb *v, const Pb__ReadShardResult *s, const struct verb_unsound *unsound);

/* Pins or unpins a shard. Reports its failure. */
MUST_CHECK enum err verb_shard_set(struct verb *v, const Pb__OpShardSet *op);
/* Waits until the group is settled and done(group, node). Gives a row whenever its leader or its replicas change. */
MUST_CHECK enum err verb_shard_wait(struct verb *v, uint32_t shard,
                                    bool (*done)(const Pb__ReadShardResult *s, uint64_t node), uint64_t node);
