/* What /metrics says of the store and its volume. The volume's thread only. */
#pragma once

#include "storage/node/local/node_common.h"

/* It begins zeroed. */
struct store_metrics {
    uint64_t checked_ms; /* The time of the last check of the store's sizes. */
    bool full;
    uint64_t cpu_us; /* The thread's CPU time at the end of the last turn. */
    uint64_t longest_turn_us;
};

/* After each turn. The sizes are renewed every five seconds, and before the store is shown as full or as free again. */
void store_metrics_update(const struct node_common *n, uint64_t now_ms, struct store_metrics *m);
/* Counts the CPU time that the thread has used since the last call as one turn. */
void store_metrics_count_turn(struct store_metrics *m);
/* What a store can still take, the reserve included, if it may take disk_bytes more of its disk. Any thread. */
uint64_t store_free_bytes(const struct kv_stat *st, uint64_t disk_bytes);
