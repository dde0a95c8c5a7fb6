/* Reads pages into memory before the volume's thread needs them. That thread works for all shards and accounts, so
 * all of them would wait while it read from the disk. Work that may need old pages is therefore first done as a dry
 * run on another thread, in a transaction that changes nothing. The volume does the real work after the dry run has
 * ended. The "host" below is the code that runs the volume and provides those threads (storage/node).
 *
 * Guarantees: A dry run is only an optimization. Whether it runs, fails or sees an older state changes no result.
 *
 * Threads: A job's `run` function and repl_prefetch_proposal run on any thread, and block on the disk. Gates belong
 * to the volume's thread.
 *
 * Failures: If a dry run cannot be started, the work continues without it. The host must return every job with
 * volume_prefetched, even if it did not run, or the work would wait forever. */
#pragma once

#include "replication/group/group.h"

struct prefetch_gate;

/* A job that prefetches pages for the volume's own work, such as applying a follower's entries, deleting rows, or
 * reading rows for another server. */
struct repl_prefetch {
    struct queue_node node; /* Queue link for the code that runs the job. */
    struct shard_id shard;
    uint32_t replica;
    bool is_urgent; /* True if clients are waiting for the work that follows this job. */
    /* True if the job is one step of a scan through a whole replica. Such a job runs even if repl_prefetcher.is_warm
     * is set. */
    bool is_scan;
    /* Performs the dry run, on any thread. `fsm` is the caller's own instance of the state machine for the job's
     * shard and replica, not the volume's instance. */
    enum err (*run)(struct repl_prefetch *job, struct kv_txn *dry_run, const struct repl_fsm *fsm);
    size_t rows; /* Number of rows that the dry run has covered, or 0 if it sets no limit. */
    /* Private to the volume: the gate that waits for this job, or NULL if nothing waits any more. */
    struct prefetch_gate *gate;
};

/* The service that runs prefetch jobs on other threads. It must return each submitted job with volume_prefetched. */
struct repl_prefetcher {
    void (*submit)(void *ctx, struct repl_prefetch *job);
    void *ctx;
    bool is_warm; /* True if there were no recent page cache misses. Only scans get dry runs then. */
};

/* Applies proposal `p` in the transaction `dry_run`, so that its pages are in memory before it is submitted to the
 * volume. The submitter calls this, on any thread. */
MUST_CHECK enum err repl_prefetch_proposal(struct proposal *p, uint32_t replica, struct kv_txn *dry_run,
                                           const struct repl_fsm *fsm);

/* --- inside replication/, on the volume's thread --- */

/* Holds back each step of a multi-step task until a dry run has prefetched the step's pages. The owner zeroes it
 * before its first use. */
struct prefetch_gate {
    struct repl_prefetch *job; /* The dry run in progress, or NULL. */
    size_t rows;               /* If not 0, the dry run has ended, and the next step may process this many rows. */
};

/* Returns how many rows the next step may process, or SIZE_MAX if there is no limit. Returns 0 if the step must wait
 * for a dry run, which is started if necessary. `job` is the first member of a struct of `bytes` bytes, and that
 * whole struct is copied for the dry run. */
size_t prefetch_pass(struct prefetch_gate *gate, const struct repl_prefetcher *by, const struct repl_prefetch *job,
                     size_t bytes);
/* Opens the gate that waits for `job`, if there still is one, and frees the job. */
void prefetch_end(struct repl_prefetch *job);
/* Detaches `gate` from its running job, if it has one, so that the gate can be freed. */
void prefetch_gate_fini(struct prefetch_gate *gate);
