/* Verification of replication's rows (`ctl check`, `ctl shard check`): checksums, contiguity, agreement of log, term
 * ranges, configurations, meta row and bodies. What state rows say is the state machine's to verify: it gets every body
 * from here. The check only reads, and needs a transaction whose rows do not change. */
#pragma once

#include "proto/base/id.h"
#include "proto/base/kv.h"

struct repl_piece;

struct repl_check {
    void *ctx;
    /* What is wrong, where (a key of the store). */
    void (*problem)(void *ctx, const char *what, struct slice key);
    /* Every shard's replica. prefix as from volume_state_prefix. */
    void (*replica)(void *ctx, struct shard_id shard, const uint8_t prefix[5]);
    /* Every body whose chunks are whole, in (prefix, index, ordinal) order; dead: waiting for the purge. */
    void (*body)(void *ctx, const uint8_t prefix[5], uint64_t index, uint16_t ordinal, uint64_t bytes, bool dead);
    /* Whether a backup is being loaded into the replica. Its bodies come before the rows that name them. May be NULL.
     */
    bool (*is_loading)(struct kv_txn *t, const uint8_t prefix[5]);

    /* The remaining callbacks may be NULL. */

    /* Gets each piece of a staged body whose chunks are whole and that a piece row should name. */
    void (*piece)(void *ctx, uint64_t index, uint64_t bytes);
    /* Gets each piece row that should have such a piece, in the order of the staged bodies and their offsets. */
    void (*piece_row)(void *ctx, uint64_t staged, const struct repl_piece *piece);
    /* Gets the index of each chunk that `problem` has got. Such a body is not passed to `body` or `piece`. */
    void (*bad_chunk)(void *ctx, uint64_t index);
    /* Runs after each row, whose size is `bytes`, while the check holds no slices. An error ends the check. */
    enum err (*pause)(void *ctx, uint64_t bytes);
    /* Whether repl_check_run may skip the rows of this replica. It asks after it has named all replicas. */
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

/* Walks the whole store. OK also when problems were found (they are counted); an error means that it could not be read.
 */
MUST_CHECK enum err repl_check_run(struct kv_txn *t, const struct repl_check *c, struct repl_check_totals *out);
/* Does the same for the rows of one replica. It does not call `replica`. */
MUST_CHECK enum err repl_check_replica(struct kv_txn *t, uint32_t replica, const struct repl_check *c,
                                       struct repl_check_totals *out);
