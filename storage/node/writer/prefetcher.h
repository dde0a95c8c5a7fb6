/* The threads that read pages for the volume's thread (replication/group/group_prefetch.h). A write waits here for its
 * own pages, and for earlier writes of its account (write_queue.h).
 *
 * A dry run costs as much as applying the write. So there are none while the store is in memory: each miss of the page
 * cache, by the volume's thread or by these, turns them on for a moment longer. Scans of whole replicas always have
 * dry runs. */
#pragma once

#include "storage/node/local/node_common.h"
#include "storage/node/writer/write_queue.h"

struct prefetcher;

/* What has had its dry run, or needs none. On any thread. */
struct prefetcher_events {
    void *ctx;
    void (*write_ready)(void *ctx, struct proposal *p);
    void (*job_ready)(void *ctx, struct repl_prefetch *job);
};

MUST_CHECK enum err prefetcher_new(const struct node_common *n, uint64_t dedupe_ms, const struct prefetcher_events *on,
                                   struct prefetcher **out);
/* What it still has becomes ready first. */
void prefetcher_free(struct prefetcher *p);

/* Any thread. */
void prefetcher_submit(struct prefetcher *p, struct account_write *w);
/* On the volume's thread, before each turn: counts that thread's misses, and says who runs the turn's jobs. */
struct repl_prefetcher prefetcher_for_turn(struct prefetcher *p);
