/* For each other shard, the last of its entries from which a step of a cross copy or a release of receipts in this
 * shard has followed. A full backup has no entries, so it names its causes by these rows (deploy/docs/adr/0018). They
 * lie in SHARD_CROSS_COPIES under account 0, followed by be32 the shard; the value is le64 the index.
 *
 * An account that moves takes the effects of its steps along, so its arrival follows from its fence. The row under the
 * shard's own number has the last fence, which OpArriveEnd names. */
#pragma once

#include "storage/apply/copy/cross_copy.h"

/* For commit. cause may be NULL. */
MUST_CHECK enum err cross_cause_put(struct op_context *ox, const Pb__EntryPosition *cause);
/* key: without the store's prefix. False: it is another row. */
bool cross_cause_decode(struct slice key, struct slice value, uint32_t *out_shard, uint64_t *out_index);

/* For the commit of a fence. It does nothing below LEVEL_CROSS_COPY. */
MUST_CHECK enum err cross_cause_fence_put(struct op_context *ox);
/* The shard's last fence. ERR_NOTFOUND: it has noted none. */
MUST_CHECK enum err cross_cause_fence_get(const struct store *s, struct shard_id shard, Pb__EntryPosition *out);
