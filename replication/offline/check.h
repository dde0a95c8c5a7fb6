/* Verifies replication's rows for `ctl check` and `ctl shard check`: checksums, the absence of gaps, and the
 * consistency of the log, term ranges, configurations, meta row and mail bodies. The state's rows are left to the
 * state machine, which is told about every body through callbacks.
 *
 * Guarantees: The check only reads. It skips replicas that are marked for deletion.
 *
 * Threads: The check and its callbacks run on the calling thread, and block on the disk. The rows must not change
 * within the transaction while the check runs.
 *
 * Failures: Problems are reported to the `problem` callback and counted, and do not end the check. An error means
 * that the store could not be read, or that `pause` ended the check. */
#pragma once

#include "proto/base/id.h"
#include "proto/base/kv.h"

struct repl_piece;

struct repl_check {
    void *ctx;
    /* Called for each problem. `what` describes it, and `key` is the store's key at which it was found. */
    void (*problem)(void *ctx, const char *what, struct slice key);
    /* Called for the replica of each shard. `prefix` is the key prefix of its state, as from volume_state_prefix. */
    void (*replica)(void *ctx, struct shard_id shard, const uint8_t prefix[5]);
    /* Called for each mail body whose chunks are intact, in the order of (prefix, index, ordinal). `dead` is true if
     * the body is marked as unreferenced and awaits deletion. */
    void (*body)(void *ctx, const uint8_t prefix[5], uint64_t index, uint16_t ordinal, uint64_t bytes, bool dead);
    /* Returns true if a backup is being loaded into the replica, in which case mail bodies may exist before the rows
     * that refer to them. May be NULL. */
    bool (*is_loading)(struct kv_txn *t, const uint8_t prefix[5]);

    /* The remaining callbacks may be NULL. */

    /* Called for each intact piece of a mail body that was uploaded in several entries, if the piece is applied and
     * is not marked for deletion. The body's list of pieces (its piece rows) should refer to every such piece. */
    void (*piece)(void *ctx, uint64_t index, uint64_t bytes);
    /* Called for each row that lists a piece of a large mail body, if that piece should exist. The calls are ordered
     * by `staged`, the index of the entry that reserved the body, and then by the piece's offset. */
    void (*piece_row)(void *ctx, uint64_t staged, const struct repl_piece *piece);
    /* Called with the entry index of each mail body chunk that was reported to the `problem` callback. That chunk's
     * body is not passed to the `body` or `piece` callback. */
    void (*bad_chunk)(void *ctx, uint64_t index);
    /* Called after each row, with its size in `bytes`, at a point where the check holds no slices into the store.
     * Returning an error ends the check. */
    enum err (*pause)(void *ctx, uint64_t bytes);
    /* Returns true if repl_check_run should skip the rows of `replica`. It is called only after all replicas have
     * been passed to the `replica` callback. */
    bool (*skips)(void *ctx, uint32_t replica);
};

struct repl_check_totals {
    uint64_t replicas;
    uint64_t entries;
    uint64_t bodies;
    uint64_t body_bytes;
    uint64_t dead_bodies;
    uint64_t problems;
};

/* Verifies the rows of all replicas in the store. Returns OK even if it found problems, which out->problems counts.
 * An error means that the store could not be read, or that c->pause ended the check. */
MUST_CHECK enum err repl_check_run(struct kv_txn *t, const struct repl_check *c, struct repl_check_totals *out);
/* Verifies the rows of the single replica `replica`, like repl_check_run. It does not call c->replica. */
MUST_CHECK enum err repl_check_replica(struct kv_txn *t, uint32_t replica, const struct repl_check *c,
                                       struct repl_check_totals *out);
