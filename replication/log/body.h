/* Stores, reads and deletes bodies. A body is a byte string that accompanies a log entry, such as a mail message. It
 * is stored once, in rows called chunks, and is identified by the entry's index and an ordinal. A body that nothing
 * in the state refers to any more is called dead, and is purged later.
 *
 * A large body is staged: an entry first reserves it, and its bytes then arrive in pieces, one per CHUNK entry. Each
 * piece is stored as the body (index of the CHUNK entry, REPL_ORDINAL_PIECE), and piece rows list the pieces under
 * the index of the reservation. A packed piece is compressed, and only the state machine can unpack it. Offsets and
 * sizes within a staged body count uncompressed bytes.
 *
 * Guarantees: The body of an applied entry never changes. Every chunk and piece row has a crc32c, which is verified
 * before its data is returned. A dead body is kept until its entry has left the log and the retention time has
 * passed.
 *
 * Threads: The functions work in the caller's transaction, on that transaction's thread. The only other state is the
 * thread-local counter of body_kills.
 *
 * Failures: A read that meets a chunk with a wrong checksum returns ERR_CORRUPT, and reports the chunk to the volume
 * for repair. A missing chunk only yields ERR_NOTFOUND, so a caller that knows that the body should exist must call
 * repl_body_report. Errors of the store are passed on. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/kv.h"
#include "replication/log/entry.h"

#define REPL_BODY_CHUNK_DATA (KV_CHUNK_BYTES - 4)

/* A small body can be stored in short chunks of BODY_SHORT_DATA bytes, five of which fill an LMDB leaf. Their chunk
 * numbers begin at BODY_SHORT_FIRST. Without them, compressed mail would leave a third of its pages empty: LMDB
 * wastes about one and a half rows in each leaf that it splits, and gives a row larger than half a page a page of
 * its own. For a body above BODY_SHORT_BYTES_MAX, a whole page is cheaper. */
#define BODY_SHORT_DATA 782u
#define BODY_SHORT_BYTES_MAX (4 * (size_t)BODY_SHORT_DATA)
#define BODY_SHORT_FIRST 0x80000000u

/* Returns the number of data bytes in chunk number `chunk` when it is full. Only a body's last chunk may be shorter. */
static inline size_t body_chunk_full(uint32_t chunk)
{
    return chunk >= BODY_SHORT_FIRST ? BODY_SHORT_DATA : REPL_BODY_CHUNK_DATA;
}

/* --- for state machines and readers; `prefix` comes from volume_state_prefix --- */

/* Appends bytes [off, off + n) of body (index, ordinal) to `out`. Returns ERR_NOTFOUND if the body does not have all
 * of those bytes, ERR_CORRUPT if a checksum is wrong, and ERR_UNSUPPORTED if some of the bytes are in a packed
 * (compressed) piece. On failure, `out` is unchanged. */
MUST_CHECK enum err repl_body_read(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                                   uint64_t off, size_t n, struct buf *out);
/* Sets *out to the first REPL_BODY_CHUNK_DATA bytes of a body that is not staged, or to all of a shorter body. The
 * slice points into the store, or into `scratch` if several short chunks had to be joined. Returns ERR_NOTFOUND if
 * the body has no first chunk, and ERR_CORRUPT if a checksum is wrong. */
MUST_CHECK enum err repl_body_start(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                                    uint8_t scratch[BODY_SHORT_BYTES_MAX], struct slice *out);

/* One piece of a staged body, which is a large body that arrives in several entries. The piece's bytes are stored as
 * the body (index, REPL_ORDINAL_PIECE). */
struct repl_piece {
    uint64_t offset; /* Offset of the piece within the staged body. */
    uint64_t index;
    uint32_t bytes;
    uint32_t raw_bytes; /* Uncompressed size of a packed piece, or 0 if the piece is not compressed. */
};
/* Returns how many bytes of the staged body a piece covers: its uncompressed size if it is compressed, otherwise its
 * stored size. */
static inline uint32_t repl_piece_span(uint32_t bytes, uint32_t raw_bytes)
{
    return raw_bytes != 0 ? raw_bytes : bytes;
}
/* Finds the piece that contains byte `offset` of the staged body with index `staged`. Returns ERR_NOTFOUND if the
 * body is shorter or is not staged, and ERR_CORRUPT if the piece row is damaged. */
MUST_CHECK enum err repl_body_piece(struct kv_txn *t, const uint8_t prefix[5], uint64_t staged, uint64_t offset,
                                    struct repl_piece *out);
/* Marks body (index, ordinal) as dead, meaning that nothing refers to it any more. The state machine calls this
 * while it applies an entry. The chunks are deleted once the entry has left the log and the retention time has
 * passed since `now_ms`. Marking a body again has no effect. */
MUST_CHECK enum err repl_body_kill(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                                   uint64_t now_ms);
/* Sets *out_bytes to the size of body (index, ordinal), or to 0 if there is no such body. For a staged body, only
 * the pieces applied so far count. All replicas get the same result at the same applied index. */
MUST_CHECK enum err repl_body_bytes(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                                    uint64_t *out_bytes);

/* Asks the volume to repair body (index, ordinal), which the state refers to but which is missing, incomplete or
 * unreadable. A chunk with a wrong checksum needs no call, because reading it reports it. Any thread may call this. */
void repl_body_report(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal);

/* --- for replication --- */

/* The ordinal under which the pieces of staged bodies are stored. */
#define REPL_ORDINAL_PIECE 0xFFFFu
/* Returns the ordinal under which the body of an entry of this type is stored. */
static inline uint16_t repl_entry_ordinal(enum repl_entry_type type)
{
    return (uint16_t)(type == REPL_ENTRY_CHUNK ? REPL_ORDINAL_PIECE : 0);
}

/* Writes `bytes` as the chunks of body (index, ordinal), starting at offset `off`, which must be a multiple of
 * REPL_BODY_CHUNK_DATA. */
MUST_CHECK enum err body_write(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal, uint64_t off,
                               struct slice bytes);
/* Writes the body of `entry`. If `may_cut` is true, a small body is stored in short chunks (BODY_SHORT_DATA). */
MUST_CHECK enum err body_write_entry(struct kv_txn *t, uint32_t replica, const struct repl_entry *entry, bool may_cut);
/* Deletes the chunks of the body or piece that came with entry `index`. Call it when that entry is truncated from
 * the log. */
MUST_CHECK enum err body_drop(struct kv_txn *t, uint32_t replica, uint64_t index);
MUST_CHECK enum err body_is_dead(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal, bool *out_dead);

/* Verifies a chunk row, and sets *out_data to its data. Returns ERR_CORRUPT if the row's size is invalid, or if its
 * checksum does not match its key and data. */
MUST_CHECK enum err body_chunk_decode(struct slice key, struct slice row, struct slice *out_data);

/* Verifies a chunk row that was read in `t`, and sets *out_data to its data. If the row is damaged, reports it to
 * the volume for repair and returns ERR_CORRUPT. */
MUST_CHECK enum err body_chunk_read(struct kv_txn *t, struct slice key, struct slice row, struct slice *out_data);
/* Returns true if the chunk `key` is the first chunk of a body, or directly follows the chunk whose key is `before`. */
bool body_chunk_follows(struct slice before, struct slice key);

/* The condition of the chunks stored under one index and ordinal. The pieces of a staged body are not included. */
enum body_condition {
    BODY_ABSENT,
    BODY_DAMAGED,   /* A chunk is damaged, or a chunk is missing before a later one. */
    BODY_ENDS_FULL, /* All chunks are intact, but the last is full, so later chunks may be missing. */
    BODY_WHOLE,
};
/* Checks the chunks of body (index, ordinal), and sets *out to their condition. Sets *out_sound to the number of
 * intact chunks before the first damaged or missing chunk. */
MUST_CHECK enum err body_examine(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal,
                                 enum body_condition *out, uint32_t *out_sound);

/* The data of a CHUNK entry, which says where the entry's bytes belong in a staged body. It is encoded in 16 bytes,
 * or in 20 for a compressed piece. */
struct body_piece {
    uint64_t staged; /* Index of the entry that reserved the staged body. */
    uint64_t offset;
    uint32_t raw_bytes; /* Uncompressed size of a packed piece, or 0 if the piece is not compressed. */
};
#define BODY_PIECE_BYTES 16
#define BODY_PIECE_BYTES_MAX 20
/* Encodes `p` into `out`, and returns the number of bytes written. */
size_t body_piece_put(const struct body_piece *p, uint8_t out[BODY_PIECE_BYTES_MAX]);
/* Decodes the data of a CHUNK entry into `out`. Returns ERR_CORRUPT if `data` has the wrong size. */
MUST_CHECK enum err body_piece_get(struct slice data, struct body_piece *out);
/* Checks how piece `p`, with `bytes` stored bytes, fits its staged body. Sets *out_adds to true if the piece
 * continues the body. Sets *out_status to OK if the piece continues the body or repeats an existing piece, to
 * ERR_INVAL if it leaves a gap or overlaps, and to ERR_STALE if the body is dead. */
MUST_CHECK enum err body_piece_place(struct kv_txn *t, uint32_t replica, const struct body_piece *p, uint32_t bytes,
                                     bool *out_adds, enum err *out_status);
/* Writes the piece row that makes the already stored bytes of entry `index` the next piece of a staged body. Call it
 * only if body_piece_place set *out_adds. */
MUST_CHECK enum err body_piece_store(struct kv_txn *t, uint32_t replica, uint64_t index, const struct body_piece *p,
                                     uint32_t bytes);
/* Decodes a piece row into `out`. Returns ERR_CORRUPT if its size or checksum is wrong. */
MUST_CHECK enum err body_piece_row_decode(struct slice key, struct slice row, struct repl_piece *out);

/* Returns how many bodies the calling thread has marked as dead so far. The volume compares the count before and
 * after an apply, to learn whether there is something new to purge. */
uint64_t body_kills(void);

/* The position of a purge, which walks through a replica's dead bodies in key order, up to the first entry of the
 * log. */
struct body_purge {
    uint64_t index; /* With `ordinal`, the next dead body to examine. */
    uint16_t ordinal;
    /* Earliest time at which a body that the walk has skipped may be deleted, or UINT64_MAX if there is none. */
    uint64_t due_ms;
};

#define BODY_PURGE_START                                                                                               \
    {                                                                                                                  \
        .index = 0, .ordinal = 0, .due_ms = UINT64_MAX                                                                 \
    }

/* Runs one step of purge `p`: deletes dead bodies whose index is below `log_first` and that have been dead for at
 * least `retention_ms`. Reduces *rows_left by the rows deleted or examined, and stops when it reaches 0. Adds the
 * number of deleted rows to *out_deleted. Sets *out_done when the walk is complete; p->due_ms then says when another
 * walk is worthwhile. */
MUST_CHECK enum err body_purge_step(struct kv_txn *t, uint32_t replica, struct body_purge *p, uint64_t log_first,
                                    uint64_t now_ms, uint64_t retention_ms, size_t *rows_left, size_t *out_deleted,
                                    bool *out_done);
