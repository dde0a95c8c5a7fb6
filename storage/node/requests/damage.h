/* This module handles requests that run into damage in this node's store. It also implements the SCRUB method, which
 * reports damage, and controls scrubs (background passes that verify all stored data), consistency checks of a
 * shard, and repairs.
 *
 * Guarantees: A SCRUB reply that shows a scrub pass as finished includes all findings of that pass. Damage is listed
 * in pages of at most 128 items, so the reply fits into an RPC frame.
 *
 * Threads: The reader threads call these functions. Repair requests are queued for the writer thread, and the reply
 * does not wait for the repair.
 *
 * Failures: While a shard is being repaired, ERR_CORRUPT is reported to clients as ERR_UNAVAILABLE, so that they
 * retry. Otherwise ERR_CORRUPT is passed on. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/damage.pb-c.h"
#include "storage/node/local/node_common.h"

struct scrub;
struct writer;

struct damage_parts {
    const struct node_common *node;
    struct writer *writer;
    struct scrub *scrub;
};

/* Returns the status to send for a request whose read of `shard` ended with `e`. That is `e` itself, except that
 * ERR_CORRUPT becomes ERR_UNAVAILABLE while the damage is being repaired, so that the client retries and looks for
 * another leader. */
enum err damage_status(const struct node_common *n, struct shard_id shard, enum err e);
/* Performs the action of a SCRUB request, and fills `out` with the status of the scrub (the background verification
 * of stored data) and the damage found on this node. It implements the callback node_info.scrub
 * (storage/method/node_info.h). Returns ERR_NOTFOUND if the shard or its replica does not exist, ERR_INVAL if the
 * action is invalid, ERR_LOCKED if a consistency check (`ctl shard check`) of another shard is running, and
 * ERR_STALE if this node cannot be the source from which other replicas are rebuilt. */
MUST_CHECK enum err damage_answer(const struct damage_parts *p, const Pb__ReadScrub *req, struct arena *arena,
                                  Pb__ReadScrubResult *out);
