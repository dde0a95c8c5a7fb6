/* What /metrics says of the store and its volume. The volume's thread only. */
#ifndef STORAGE_NODE_WRITER_STORE_METRICS_H
#define STORAGE_NODE_WRITER_STORE_METRICS_H

#include "storage/node/node_common.h"

#ifdef __cplusplus
extern "C" {
#endif

/* After each turn. What costs a look at the store's free list is renewed every five seconds; *io_checked_ms says when
 * it was, 0 at first. */
void store_metrics_update(const struct node_common *n, uint64_t now_ms, uint64_t *io_checked_ms);
/* What a store can still take, the reserve included, if its file system has disk_bytes free. Any thread. */
uint64_t store_free_bytes(const struct kv_stat *st, uint64_t disk_bytes);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_WRITER_STORE_METRICS_H */
