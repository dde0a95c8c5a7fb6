/* Notices that the node runs on an older copy of its data directory, and has its volume abstain. It keeps the stamps
 * (stamps.h) under a lock and in `node.stamps`. */
#pragma once

#include "storage/node/cluster/stamps.h"
#include "storage/node/local/node_common.h"

struct rollback;

/* Reads the file. One that is damaged is logged, and counts as missing. ERR_NOMEM. */
MUST_CHECK enum err rollback_new(const struct node_common *n, struct rollback **out);
void rollback_free(struct rollback *r);

/* Any thread. The head of a bundle is taken before the volume gets its messages. */
void rollback_head_put(struct rollback *r, struct node_id to, uint8_t out[STAMPS_HEAD_BYTES]);
void rollback_head_take(struct rollback *r, struct node_id from, const uint8_t head[STAMPS_HEAD_BYTES]);

/* One thread at a time. Writes the file with the next stamp, unless no peer has ever been heard. */
void rollback_save(struct rollback *r);
