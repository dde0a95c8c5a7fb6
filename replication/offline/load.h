/* Rows and entries of a saved group, written into the state of another replica, in the caller's transaction: by apply,
 * when a backup is restored into a running group, or in a store that nobody serves from. The saved bodies keep their
 * indexes, so the replica's own log has to lie above them all (volume_skip).
 *
 * Pure functions of the transaction; prefix as from volume_state_prefix. Errors are the store's, unless others are
 * named. */
#pragma once

#include "replication/group/group.h"

/* A row of a copy (replication/copy/copy_row.h). */
struct load_row {
    struct slice bytes; /* all of it, as it travels */
    uint8_t letter;     /* 'B' a body's chunk, 'P' a piece, 'Q' a dead body, 'S' the state machine's */
    struct slice key;   /* behind the letter */
    struct slice value;
    bool gone;
    uint64_t index; /* of the body; 0 for 'S' */
};

/* A prefix of its own for each number, in a store without a volume. */
void load_prefix(uint32_t number, uint8_t out[5]);

/* Takes the first row off *io_rows. ERR_CORRUPT: it is cut short, or no replica has such a row. */
MUST_CHECK enum err load_row_take(struct slice *io_rows, struct load_row *out);
/* False: it is a chunk or a piece, and its own checksum is wrong. */
bool load_row_is_sound(const struct load_row *row);
MUST_CHECK enum err load_row_write(struct kv_txn *t, const uint8_t prefix[5], const struct load_row *row);

/* Applies a saved entry. Its body is stored unless `entry->body` is empty; the state machine hears of body_bytes either
 * way. Errors of apply, ERR_CORRUPT. */
MUST_CHECK enum err load_entry(struct kv_txn *t, const uint8_t prefix[5], const struct repl_fsm *fsm,
                               const struct repl_entry *entry);

/* Appends the chunks of a saved entry's body as rows of a copy, cut as a replica cuts them. It writes to `scratch`, a
 * transaction on an empty store. */
MUST_CHECK enum err load_entry_chunks(struct kv_txn *scratch, const struct repl_fsm *fsm,
                                      const struct repl_entry *entry, struct buf *out);

/* Deletes the bodies, pieces and tombstones of the indexes from `first` to `last`. */
MUST_CHECK enum err load_drop_bodies(struct kv_txn *t, const uint8_t prefix[5], uint64_t first, uint64_t last);
/* After the last of these writes. The replica counts its bytes again, since it cannot keep up with bodies that come
 * and go without their entries (replication/log/usage.h). */
MUST_CHECK enum err load_end(struct kv_txn *t, const uint8_t prefix[5]);
/* The index of the body in which so many chunks from the first one end; UINT64_MAX: there are fewer. Replicas delete
 * dead bodies when they like, so the answer must not decide about their state. */
MUST_CHECK enum err load_bodies_reach(struct kv_txn *t, const uint8_t prefix[5], size_t chunks, uint64_t *out_index);
