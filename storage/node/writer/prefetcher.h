/* This module runs the threads that load store pages ahead of the writer thread, so that the writer does not wait
 * for the disk (replication/group/group_prefetch.h). A thread loads the pages by a dry run: it applies a write to a
 * snapshot and discards the result.
 *
 * A dry run costs as much as applying the write, so dry runs are skipped while the store is in memory. Each page
 * cache miss of the writer or of these threads enables them for a little longer. Scans of whole replicas always get
 * a dry run.
 *
 * Guarantees: Every submitted write or job is passed to its callback exactly once. A write waits for its own dry
 * run, and for earlier writes of its account in the order that write_queue.h defines.
 *
 * Threads: Sixteen pb-prefetch threads do the dry runs. Any thread may submit a write. The callbacks may run on any
 * thread, sometimes with the pool's lock held, and must not block.
 *
 * Failures: Errors in a dry run are ignored, because the writer meets the same error and handles it. */
#pragma once

#include "storage/node/local/node_common.h"
#include "storage/node/writer/write_queue.h"

struct prefetcher;

/* Callbacks that receive a write or a prefetch job once the store pages that it needs have been loaded into memory,
 * or if no loading was needed. They may run on any thread. */
struct prefetcher_events {
    void *ctx;
    void (*write_ready)(void *ctx, struct proposal *p);
    void (*job_ready)(void *ctx, struct repl_prefetch *job);
};

MUST_CHECK enum err prefetcher_new(const struct node_common *n, uint64_t dedupe_ms, const struct prefetcher_events *on,
                                   struct prefetcher **out);
/* Passes all queued writes and jobs to their callbacks, joins the threads, and frees `p`, which may be NULL. */
void prefetcher_free(struct prefetcher *p);

/* Queues the write for prefetching, in which a thread applies it to a snapshot and discards the result, so that the
 * pages it needs are loaded. If prefetching is currently off and no other write is queued, calls the write_ready
 * callback at once. Any thread may call it. */
void prefetcher_submit(struct prefetcher *p, struct account_write *w);
/* Counts the writer thread's page cache misses, and returns the interface through which the replication layer
 * submits prefetch jobs. The writer thread calls it before each call to volume_turn. */
struct repl_prefetcher prefetcher_for_turn(struct prefetcher *p);
