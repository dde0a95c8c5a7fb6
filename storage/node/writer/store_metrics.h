/* This module exports the metrics of the store and its volume, such as sizes, free space and commit counts.
 *
 * Guarantees: Counters are updated at every call. The size metrics are refreshed before pillarbox_store_full
 * changes, so the two agree.
 *
 * Threads: Only the writer thread may update the metrics. Any thread may call store_free_bytes.
 *
 * Failures: No function can fail. */
#pragma once

#include "storage/node/local/node_common.h"

/* The state that is kept between updates of the metrics. Initialize it to all zeros. */
struct store_metrics {
    uint64_t checked_ms; /* The time of the last check of the store's sizes. */
    bool full;
    uint64_t cpu_us; /* The writer thread's CPU time at the end of its last loop iteration. */
    uint64_t longest_turn_us;
};

/* Updates the metrics. Call it after each volume_turn. The sizes are refreshed every five seconds, and whenever the
 * store becomes full or stops being full. */
void store_metrics_update(const struct node_common *n, uint64_t now_ms, struct store_metrics *m);
/* Measures the CPU time that the writer thread has used since the last call, which is one iteration of its loop. The
 * highest value so far is exported as a metric. */
void store_metrics_count_turn(struct store_metrics *m);
/* Returns how many more bytes the store can hold if its file may grow by at most disk_bytes. The result includes the
 * space that is held in reserve. Any thread may call it. */
uint64_t store_free_bytes(const struct kv_stat *st, uint64_t disk_bytes);
