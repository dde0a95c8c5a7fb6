/* Pages are read before the volume's thread needs them. That thread works for all shards and accounts, so they would
 * all wait while it reads from the disk. Instead the work is first done as a dry run on another thread, in a
 * transaction that changes nothing, and the volume does it when that has ended.
 *
 * A dry run is only advice. Whether it runs, fails or sees an older state changes no result. */
#pragma once

#include "replication/group/group.h"

struct prefetch_gate;

/* The volume's own work: applying a follower's entries, deleting rows, reading rows for another server. */
struct repl_prefetch {
    struct queue_node node; /* the host's */
    struct shard_id shard;
    uint32_t replica;
    bool is_urgent; /* clients wait for it */
    bool is_scan;   /* It is a step through a whole replica, and runs even if the host's store is warm. */
    /* On any thread. The state machine is one of the caller's own, for that shard and replica. */
    enum err (*run)(struct repl_prefetch *job, struct kv_txn *dry_run, const struct repl_fsm *fsm);
    size_t rows;                /* that it has read; 0: it does not say */
    struct prefetch_gate *gate; /* the volume's; NULL: nobody waits any more */
};

/* The host runs each job and gives it back (volume_prefetched). */
struct repl_prefetcher {
    void (*submit)(void *ctx, struct repl_prefetch *job);
    void *ctx;
    bool is_warm; /* No pages were missed lately, so only scans get dry runs. */
};

/* The dry run of a proposal, which its submitter makes before the volume gets it. Any thread. */
MUST_CHECK enum err repl_prefetch_proposal(struct proposal *p, uint32_t replica, struct kv_txn *dry_run,
                                           const struct repl_fsm *fsm);

/* --- inside replication/, on the volume's thread --- */

/* Work that goes in steps, with a dry run before each. All zero at first. */
struct prefetch_gate {
    struct repl_prefetch *job; /* under way */
    size_t rows;               /* not 0: it has ended, and the step may use so many */
};

/* The rows that the next step may use, SIZE_MAX for any number. 0: it has to wait. `job` is the first member of a
 * struct of `bytes`, which is copied if a dry run begins. */
size_t prefetch_pass(struct prefetch_gate *gate, const struct repl_prefetcher *by, const struct repl_prefetch *job,
                     size_t bytes);
void prefetch_end(struct repl_prefetch *job);
void prefetch_gate_fini(struct prefetch_gate *gate);
