/* The scrub: a thread that reads and checks all replicas of the node, slowly, so that damage is found before somebody
 * needs the data. The volume repairs what it finds (replication/volume_health.h).
 *
 * A pass takes the replicas in the order of their shards. After a restart it goes on at its saved position. The
 * volume forgets its damage at a restart, so the replicas that were damaged then are read first.
 *
 * The scrub also owns the node's online check (shard_check.h). */
#pragma once

#include "storage/node/local/node_common.h"
#include "storage/node/scrub/scrub_file.h"
#include "storage/node/scrub/scrub_rate.h"
#include "storage/node/scrub/shard_check.h"

struct node_config;
struct scrub;

/* Reads `node.scrub`. One that is missing or damaged is begun anew. */
MUST_CHECK enum err scrub_new(const struct node_common *n, const struct node_config *cfg, struct scrub **out);
/* The volume's thread runs from before scrub_start until after scrub_stop. The last two take NULL. */
MUST_CHECK enum err scrub_start(struct scrub *s);
void scrub_stop(struct scrub *s);
void scrub_free(struct scrub *s);

/* --- any thread --- */

/* Begins a pass, in place of one that is under way. */
void scrub_pass_begin(struct scrub *s);
/* Gives up the pass that is under way. The next one is due an interval later. */
void scrub_pass_abort(struct scrub *s);
/* *out_next_ms: when the next pass is due; 0: never. */
struct scrub_state scrub_state(struct scrub *s, uint64_t *out_next_ms);
/* The rate for the present size of the store. */
struct scrub_rate scrub_rate(const struct scrub *s);
struct shard_check *scrub_shard_check(const struct scrub *s);
/* Whether the replica was damaged when the node last ran, and has not been read again since. */
bool scrub_was_damaged(struct scrub *s, struct shard_id shard);
