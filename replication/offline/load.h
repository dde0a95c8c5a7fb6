/* Writes the rows and entries of a backed-up group into the state of another replica. The state machine uses this
 * when a backup is restored into a running group, and it also works in a store on which no volume runs. In all
 * functions, `prefix` comes from volume_state_prefix or load_prefix.
 *
 * Guarantees: The restored mail bodies keep their original entry indexes. The caller must therefore ensure that the
 * replica's own log is above all of those indexes (volume_skip).
 *
 * Threads: The functions have no state. They work in the caller's transaction, on that transaction's thread.
 *
 * Failures: Malformed rows yield ERR_CORRUPT. Errors of the store and of the state machine are passed on, and the
 * caller must then abort the transaction. */
#pragma once

#include "replication/group/group.h"

/* One decoded row of a replica copy or full backup (replication/copy/copy_row.h). */
struct load_row {
    struct slice bytes; /* The whole encoded row. */
    /* The row's type: 'B' for a mail body chunk, 'P' for a row that lists a piece of a large body, 'Q' for a row
     * that marks a body as unreferenced, and 'S' for a row of the state machine. */
    uint8_t letter;
    struct slice key; /* The part of the row's key that follows the type letter. */
    struct slice value;
    bool gone;
    uint64_t index; /* Entry index of the mail body that the row belongs to, or 0 for a state row. */
};

/* Writes a key prefix for a replica's state rows to `out`. Each `number` yields a different prefix. Use it in a
 * store that no running struct volume uses. */
void load_prefix(uint32_t number, uint8_t out[5]);

/* Decodes the first row in *io_rows, and advances *io_rows past it. Returns ERR_CORRUPT if the row is truncated or
 * has a key that no replica can have. */
MUST_CHECK enum err load_row_take(struct slice *io_rows, struct load_row *out);
/* Returns false if `row` belongs to a mail body (a chunk, or a row that lists a piece) and has a wrong checksum.
 * Returns true for any other row. */
bool load_row_is_sound(const struct load_row *row);
MUST_CHECK enum err load_row_write(struct kv_txn *t, const uint8_t prefix[5], const struct load_row *row);

/* Applies a backed-up entry with the state machine `fsm`. The entry's mail body is stored unless entry->body is
 * empty; the state machine is given entry->head.body_bytes in either case. Returns ERR_CORRUPT if a CHUNK entry is
 * malformed, or the state machine's error. */
MUST_CHECK enum err load_entry(struct kv_txn *t, const uint8_t prefix[5], const struct repl_fsm *fsm,
                               const struct repl_entry *entry);

/* Appends the mail body of a backed-up entry to `out` as encoded chunk rows (copy_row.h), divided as a replica would
 * store them. `scratch` must be a write transaction on an empty store, which the call uses as working space. */
MUST_CHECK enum err load_entry_chunks(struct kv_txn *scratch, const struct repl_fsm *fsm,
                                      const struct repl_entry *entry, struct buf *out);

/* Deletes the mail bodies of the log entries `first` to `last`, inclusive: their chunks, the rows that list their
 * pieces, and the rows that mark them as unreferenced. */
MUST_CHECK enum err load_drop_bodies(struct kv_txn *t, const uint8_t prefix[5], uint64_t first, uint64_t last);
/* Makes the replica recount its size. Call it after the last write when a backup is loaded, because the running
 * totals cannot track mail bodies that are written or deleted without their log entries (replication/log/usage.h). */
MUST_CHECK enum err load_end(struct kv_txn *t, const uint8_t prefix[5]);
/* Skips the replica's first `chunks` mail body chunks, and sets *out_index to the entry index of the body to which
 * the next chunk belongs, or to UINT64_MAX if no chunk follows. Replicas delete unreferenced bodies at different
 * times, so the result must not influence the replicated state. */
MUST_CHECK enum err load_bodies_reach(struct kv_txn *t, const uint8_t prefix[5], size_t chunks, uint64_t *out_index);
