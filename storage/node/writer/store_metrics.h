/* What /metrics says of the store and its volume. The volume's thread only. */
#pragma once

#include "storage/node/local/node_common.h"

/* The last check of the store's sizes. It begins zeroed. */
struct store_metrics {
    uint64_t checked_ms;
    bool full;
};

/* After each turn. The sizes are renewed every five seconds, and before the store is shown as full or as free again. */
void store_metrics_update(const struct node_common *n, uint64_t now_ms, struct store_metrics *m);
/* What a store can still take, the reserve included, if its file system has disk_bytes free. Any thread. */
uint64_t store_free_bytes(const struct kv_stat *st, uint64_t disk_bytes);
