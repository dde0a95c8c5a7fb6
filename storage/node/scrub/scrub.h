/* This module runs the scrub, a thread that slowly reads and verifies all replicas on the node, so that damage is
 * found before the data is needed. The volume repairs what the scrub finds (replication/volume_health.h). The module
 * also owns the node's online consistency check (shard_check.h).
 *
 * Guarantees: A pass reads the replicas in shard order, at a limited rate. Its position is saved about every 10 s,
 * and never moves past damage whose repair is still in progress.
 *
 * Threads: The pb-scrub thread runs at low priority. Any thread may start or abort a pass, or query the state, under
 * a mutex.
 *
 * Failures: After a restart, a pass continues at its saved position. The volume forgets known damage at a restart,
 * so replicas that were damaged before it are read first. If a replica cannot be read to its end, or makes no
 * progress for a minute, the rest of it is skipped and the pass counts as incomplete. */
#pragma once

#include "storage/node/local/node_common.h"
#include "storage/node/scrub/scrub_file.h"
#include "storage/node/scrub/scrub_rate.h"
#include "storage/node/scrub/shard_check.h"

struct node_config;
struct scrub;

/* Creates the scrub, the background job that verifies all stored data, and loads its state from the file
 * `node.scrub`. If the file is missing, the first pass is due after one scrub interval. If the file is damaged, a
 * pass begins as soon as the thread starts. */
MUST_CHECK enum err scrub_new(const struct node_common *n, const struct node_config *cfg, struct scrub **out);
/* Starts the scrub thread, which verifies all stored data, and the thread that runs consistency checks for `ctl
 * shard check`. The writer thread must be running until scrub_stop has returned. */
MUST_CHECK enum err scrub_start(struct scrub *s);
/* Stops the scrub thread and the consistency check's thread, and saves the scrub's position. `s` may be NULL, here
 * and in scrub_free. */
void scrub_stop(struct scrub *s);
void scrub_free(struct scrub *s);

/* --- Any thread may call the following functions. --- */

/* Starts a new scrub pass from the first replica, abandoning any pass that is in progress. */
void scrub_pass_begin(struct scrub *s);
/* Aborts the scrub pass that is in progress, if there is one. The next pass is then due one scrub interval later. */
void scrub_pass_abort(struct scrub *s);
/* Returns a copy of the scrub's state. Sets *out_next_ms to the Unix time at which the next pass is due, or to 0 if
 * passes are only started by an operator. */
struct scrub_state scrub_state(struct scrub *s, uint64_t *out_next_ms);
/* Returns the scrub's read rate for the current size of the store. */
struct scrub_rate scrub_rate(const struct scrub *s);
struct shard_check *scrub_shard_check(const struct scrub *s);
/* Returns whether the replica of `shard` was damaged when the node last ran, and the scrub has not verified it again
 * since. */
bool scrub_was_damaged(struct scrub *s, struct shard_id shard);
