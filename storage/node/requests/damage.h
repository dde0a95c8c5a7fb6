/* Requests that meet damage in this node's store, and the method SCRUB, which asks about it. On the readers' threads.
 */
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

/* The answer to a request whose read has ended with `e`. While damage is being repaired it is ERR_UNAVAILABLE, after
 * which callers try again and look for another leader. */
enum err damage_status(const struct node_common *n, struct shard_id shard, enum err e);
/* As node_info.scrub (storage/method/node_info.h). */
MUST_CHECK enum err damage_answer(const struct damage_parts *p, const Pb__ReadScrub *req, struct arena *arena,
                                  Pb__ReadScrubResult *out);
