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

/* A job that reads pages into memory on another thread, before the thread that drives Raft needs them. Such jobs
 * precede applying a follower's entries, deleting rows, and reading rows for another server. */
struct repl_prefetch {
    struct queue_node node; /* Queue link for the code that runs the job. */
    struct shard_id shard;
    uint32_t replica;
    bool is_urgent; /* True if clients are waiting for the work that follows this job. */
    /* True if the job is one step of a scan through a whole replica. Such a job runs even if repl_prefetcher.is_warm
     * is set. */
    bool is_scan;
    /* Reads the job's pages by doing its work in `dry_run`, a transaction whose writes are discarded. It may run on
     * any thread. `fsm` is the calling thread's own instance of the state machine for the job's shard and replica,
     * not the instance that applies entries for real. */
    enum err (*run)(struct repl_prefetch *job, struct kv_txn *dry_run, const struct repl_fsm *fsm);
    /* Number of rows whose pages the job has prefetched, or 0 if the job does not limit how many rows the next step
     * may process. */
    size_t rows;
    /* Private to replication/: the gate of the task that waits for this job, or NULL if no task waits any more. */
    struct prefetch_gate *gate;
};

/* The service that runs prefetch jobs on other threads. It must return each submitted job with volume_prefetched. */
struct repl_prefetcher {
    void (*submit)(void *ctx, struct repl_prefetch *job);
    void *ctx;
    /* True if there were no recent page cache misses. Prefetch jobs are then run only for scans through a whole
     * replica. */
    bool is_warm;
};

/* Applies proposal `p` in `dry_run`, a transaction whose writes are discarded, so that the pages that the proposal
 * needs are in memory before it is submitted. The submitter calls this, on any thread. */
MUST_CHECK enum err repl_prefetch_proposal(struct proposal *p, uint32_t replica, struct kv_txn *dry_run,
                                           const struct repl_fsm *fsm);

/* --- inside replication/, on the volume's thread --- */

/* Holds back each step of a multi-step task until a prefetch job has read the step's pages into memory. The owner
 * zeroes the struct before its first use. */
struct prefetch_gate {
    struct repl_prefetch *job; /* The prefetch job in progress, or NULL. */
    /* If not 0, the prefetch job has ended, and the task's next step may process this many rows. */
    size_t rows;
};

/* Returns how many rows the next step of the task that owns `gate` may process, or SIZE_MAX if there is no limit.
 * Returns 0 if the step must wait for a prefetch job, which is started if necessary. `job` is the first member of a
 * struct of `bytes` bytes, and the started job gets a copy of that whole struct. */
size_t prefetch_pass(struct prefetch_gate *gate, const struct repl_prefetcher *by, const struct repl_prefetch *job,
                     size_t bytes);
/* Lets the task that waits for the prefetch job `job` continue, if it is still waiting, and frees the job. */
void prefetch_end(struct repl_prefetch *job);
/* Detaches `gate` from its running prefetch job, if it has one, so that the gate can be freed. */
void prefetch_gate_fini(struct prefetch_gate *gate);
