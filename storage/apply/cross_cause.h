/* For each other shard, the last of its entries from which a step of a cross copy in this shard has followed. A
 * backup's base has no entries, so it names its causes by these rows (deploy/docs/adr/0018). They lie in
 * SHARD_CROSS_COPIES under account 0, followed by be32 the shard; the value is le64 the index. */
#ifndef STORAGE_APPLY_CROSS_CAUSE_H
#define STORAGE_APPLY_CROSS_CAUSE_H

#include "storage/apply/cross_copy.h"

#ifdef __cplusplus
extern "C" {
#endif

/* For commit. cause may be NULL. */
MUST_CHECK enum err cross_cause_put(struct op_context *ox, const Pb__EntryPosition *cause);
/* key: without the store's prefix. False: it is another row. */
bool cross_cause_decode(struct slice key, struct slice value, uint32_t *out_shard, uint64_t *out_index);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_APPLY_CROSS_CAUSE_H */
