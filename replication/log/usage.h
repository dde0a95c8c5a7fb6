/* Tracks how much space a replica uses in the store, by kind of row. The totals are updated with each write, and are
 * saved in the usage row together with the log position at which they are valid.
 *
 * Guarantees: The sizes are estimates. The state's size is sampled from one key in eight, chosen by hash, so
 * replicas at the same index get the same number.
 *
 * Threads: The functions keep no state besides the caller's struct usage, and run on the thread of the transaction.
 *
 * Failures: If the log has advanced without an update of the usage row, as after a restore or under an older version
 * of the program, usage_get returns ERR_NOTFOUND. The caller must then recount the rows with usage_count. Errors of
 * the store are passed on. */
#pragma once

#include "replication/log/key.h"
#include "replication/log/kv_tracker.h"
#include "replication/log/log.h"

/* The estimated space, in bytes of pages, that a replica's rows use. */
struct usage {
    int64_t state;
    int64_t bodies;
    /* The part of the total in `bodies` that belongs to mail bodies which nothing references any more and which
     * await deletion. */
    int64_t dead;
    int64_t log; /* Space of the log entries, without their mail bodies. */
    /* The checksum of the replica's state, which is the sum of row_digest over the state's rows. usage_wrote does
     * not update it. */
    uint32_t digest;
    bool has_digest;
};

/* Returns the space that trimming the log cannot free, which is the space of the state and of the mail bodies that
 * are still referenced. */
uint64_t usage_live_bytes(const struct usage *u);
/* Returns the space that trimming the log can free, which is the space of the log entries and of the mail bodies
 * that nothing references any more. */
uint64_t usage_log_bytes(const struct usage *u);

/* Updates `u` for the write `w` to one of the replica's rows. Call it before the write is made. `applied` is the
 * last applied index. The mail body of a later entry is written and deleted together with that entry, so it is never
 * counted in u->dead. */
MUST_CHECK enum err usage_wrote(struct usage *u, const struct kv_write *w, uint64_t applied);
/* Updates `u` for the write `w` of a row received in a replica copy. Unlike usage_wrote, it leaves u->dead
 * unchanged, because a mail body's chunks may arrive before or after the row that marks the body as unreferenced. */
MUST_CHECK enum err usage_copied(struct usage *u, const struct kv_write *w);

/* Adds the sizes of the replica's rows to `u`, starting at key *io_from and stopping before key `end`, or at the
 * replica's end if `end` is empty. Counts at most *io_rows_left rows, and updates *io_from and *io_rows_left. Sets
 * *out_done if no rows remain. On failure, nothing is changed. */
MUST_CHECK enum err usage_count(struct usage *u, struct kv_txn *t, uint32_t replica, struct key_rest *io_from,
                                struct slice end, size_t *io_rows_left, bool *out_done);
/* Prefetches the pages that usage_count will need in order to count `rows` rows between the keys `from` and `end`
 * (proto/base/kv_load.h). */
MUST_CHECK enum err usage_count_load(struct kv_txn *t, uint32_t replica, struct key_rest from, struct slice end,
                                     size_t rows);

#define USAGE_ROW_BYTES_MAX 56
/* Encodes the space usage `u`, together with the log position in `m` at which it is valid, into `row`. Returns the
 * part of `row` that was used. */
struct slice usage_encode(const struct repl_meta *m, const struct usage *u, uint8_t row[USAGE_ROW_BYTES_MAX]);
MUST_CHECK enum err usage_put(struct kv_txn *t, uint32_t replica, const struct repl_meta *m, const struct usage *u);
/* Deletes the row that records the replica's space usage, if it exists. A running replica that sees this deletion
 * recounts its space usage. */
MUST_CHECK enum err usage_drop(struct kv_txn *t, uint32_t replica);
/* Returns true if the write `w` deletes the row that records a replica's space usage. */
bool usage_is_dropped_by(const struct kv_write *w);
/* Reads the replica's saved space usage. Returns ERR_NOTFOUND if its row is missing or malformed, or was saved at a
 * log position other than the one in `m`. */
MUST_CHECK enum err usage_get(struct kv_txn *t, uint32_t replica, const struct repl_meta *m, struct usage *out);
