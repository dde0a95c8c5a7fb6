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

/* A small mail body can be stored in short chunks of BODY_SHORT_DATA bytes, five of which fill an LMDB leaf. Their
 * chunk numbers begin at BODY_SHORT_FIRST. Without short chunks, compressed mail would leave a third of its pages
 * empty: LMDB wastes the space of about one and a half rows in each leaf that it splits, and stores a row larger
 * than half a page in a page of its own. For a body above BODY_SHORT_BYTES_MAX, a whole page is cheaper. */
#define BODY_SHORT_DATA 782u
#define BODY_SHORT_BYTES_MAX (4 * (size_t)BODY_SHORT_DATA)
#define BODY_SHORT_FIRST 0x80000000u

/* Returns the number of data bytes in chunk number `chunk` when it is full. Only a mail body's last chunk may be
 * shorter. */
static inline size_t body_chunk_full(uint32_t chunk)
{
    return chunk >= BODY_SHORT_FIRST ? BODY_SHORT_DATA : REPL_BODY_CHUNK_DATA;
}

/* --- for state machines and readers; `prefix` comes from volume_state_prefix --- */

/* Appends bytes [off, off + n) of the mail body (index, ordinal) to `out`. Returns ERR_NOTFOUND if the body does not
 * have all of those bytes, ERR_CORRUPT if a checksum is wrong, and ERR_UNSUPPORTED if some of the bytes are in a
 * packed (compressed) piece. On failure, `out` is unchanged. */
MUST_CHECK enum err repl_body_read(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                                   uint64_t off, size_t n, struct buf *out);
/* Sets *out to the first REPL_BODY_CHUNK_DATA bytes of a mail body, or to all of a shorter body. The body must have
 * arrived in a single log entry, not in pieces. The slice points into the store, or into `scratch` if several short
 * chunks had to be joined. Returns ERR_NOTFOUND if the body has no first chunk, and ERR_CORRUPT if a checksum is
 * wrong. */
MUST_CHECK enum err repl_body_start(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                                    uint8_t scratch[BODY_SHORT_BYTES_MAX], struct slice *out);

/* One piece of a staged body, which is a large mail body that arrives in several log entries. The piece's bytes are
 * stored like a body of their own, under (index, REPL_ORDINAL_PIECE). */
struct repl_piece {
    uint64_t offset; /* Offset of the piece within the whole mail body. */
    uint64_t index;
    uint32_t bytes;
    uint32_t raw_bytes; /* Uncompressed size of the piece if it is compressed, otherwise 0. */
};
/* Returns how many bytes of a large mail body one of its pieces covers: the piece's uncompressed size if it is
 * compressed, otherwise its stored size. */
static inline uint32_t repl_piece_span(uint32_t bytes, uint32_t raw_bytes)
{
    return raw_bytes != 0 ? raw_bytes : bytes;
}
/* Finds the piece that contains byte `offset` of a mail body that was uploaded in pieces. `staged` is the index of
 * the log entry that reserved the body. Returns ERR_NOTFOUND if the body is shorter or has no pieces, and
 * ERR_CORRUPT if the row that describes the piece is damaged. */
MUST_CHECK enum err repl_body_piece(struct kv_txn *t, const uint8_t prefix[5], uint64_t staged, uint64_t offset,
                                    struct repl_piece *out);
/* Marks the mail body (index, ordinal) as dead, meaning that nothing refers to it any more. The state machine calls
 * this while it applies an entry. The body's chunks are deleted once the body's entry has left the log and the
 * retention time has passed since `now_ms`. Marking a body again has no effect. */
MUST_CHECK enum err repl_body_kill(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                                   uint64_t now_ms);
/* Sets *out_bytes to the size of the mail body (index, ordinal), or to 0 if there is no such body. If the body is
 * uploaded in pieces, only the pieces applied so far count. All replicas get the same result at the same applied
 * index. */
MUST_CHECK enum err repl_body_bytes(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                                    uint64_t *out_bytes);

/* Requests the repair of the mail body (index, ordinal), which the state refers to but which is missing, incomplete
 * or unreadable. A chunk with a wrong checksum needs no call, because the read that finds it reports it. Any thread
 * may call this. */
void repl_body_report(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal);

/* --- for replication --- */

/* The ordinal (the second part of a mail body's key) under which the pieces of a body that is uploaded in several
 * entries are stored. */
#define REPL_ORDINAL_PIECE 0xFFFFu
/* Returns the ordinal (the second part of a mail body's key) under which the body of a log entry of this type is
 * stored. */
static inline uint16_t repl_entry_ordinal(enum repl_entry_type type)
{
    return (uint16_t)(type == REPL_ENTRY_CHUNK ? REPL_ORDINAL_PIECE : 0);
}

/* Writes `bytes` as the chunks of the mail body (index, ordinal), starting at offset `off`, which must be a multiple
 * of REPL_BODY_CHUNK_DATA. */
MUST_CHECK enum err body_write(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal, uint64_t off,
                               struct slice bytes);
/* Writes the mail body of `entry`. If `may_cut` is true, a small body is stored in short chunks (BODY_SHORT_DATA). */
MUST_CHECK enum err body_write_entry(struct kv_txn *t, uint32_t replica, const struct repl_entry *entry, bool may_cut);
/* Deletes the chunks of the mail body, or of the piece of a body, that came with log entry `index`. Call it when
 * that entry is truncated from the log. */
MUST_CHECK enum err body_drop(struct kv_txn *t, uint32_t replica, uint64_t index);
MUST_CHECK enum err body_is_dead(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal, bool *out_dead);

/* Verifies a chunk row, and sets *out_data to its data. Returns ERR_CORRUPT if the row's size is invalid, or if its
 * checksum does not match its key and data. */
MUST_CHECK enum err body_chunk_decode(struct slice key, struct slice row, struct slice *out_data);

/* Verifies a chunk row of a mail body that was read in `t`, and sets *out_data to its data. If the row is damaged,
 * reports it for repair and returns ERR_CORRUPT. */
MUST_CHECK enum err body_chunk_read(struct kv_txn *t, struct slice key, struct slice row, struct slice *out_data);
/* Returns true if the chunk `key` is the first chunk of a mail body, or directly follows the chunk whose key is
 * `before`. */
bool body_chunk_follows(struct slice before, struct slice key);

/* The condition of the chunks of a mail body that are stored under one index and ordinal. If the body was uploaded
 * in pieces, those pieces are stored under other keys and are not covered. */
enum body_condition {
    BODY_ABSENT,
    BODY_DAMAGED,   /* A chunk is damaged, or a chunk is missing before a later one. */
    BODY_ENDS_FULL, /* All chunks are intact, but the last is full, so later chunks may be missing. */
    BODY_WHOLE,
};
/* Checks the chunks of the mail body (index, ordinal), and sets *out to their condition. Sets *out_sound to the
 * number of intact chunks before the first damaged or missing chunk. */
MUST_CHECK enum err body_examine(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal,
                                 enum body_condition *out, uint32_t *out_sound);

/* The data of a CHUNK log entry, which carries one piece of a large mail body. It says where the piece belongs in
 * that body. It is encoded in 16 bytes, or in 20 for a compressed piece. */
struct body_piece {
    uint64_t staged; /* Index of the log entry that reserved the mail body to which the piece belongs. */
    uint64_t offset;
    uint32_t raw_bytes; /* Uncompressed size of the piece if it is compressed, otherwise 0. */
};
#define BODY_PIECE_BYTES 16
#define BODY_PIECE_BYTES_MAX 20
/* Encodes `p` into `out`, and returns the number of bytes written. */
size_t body_piece_put(const struct body_piece *p, uint8_t out[BODY_PIECE_BYTES_MAX]);
/* Decodes the data of a CHUNK entry into `out`. Returns ERR_CORRUPT if `data` has the wrong size. */
MUST_CHECK enum err body_piece_get(struct slice data, struct body_piece *out);
/* Checks how piece `p`, with `bytes` stored bytes, fits the large mail body that is being uploaded. Sets *out_adds
 * to true if the piece continues the body. Sets *out_status to OK if the piece continues the body or repeats an
 * existing piece, to ERR_INVAL if it leaves a gap or overlaps, and to ERR_STALE if the body is marked for deletion. */
MUST_CHECK enum err body_piece_place(struct kv_txn *t, uint32_t replica, const struct body_piece *p, uint32_t bytes,
                                     bool *out_adds, enum err *out_status);
/* Writes the row that records the already stored bytes of log entry `index` as the next piece of a large mail body.
 * Call it only if body_piece_place set *out_adds. */
MUST_CHECK enum err body_piece_store(struct kv_txn *t, uint32_t replica, uint64_t index, const struct body_piece *p,
                                     uint32_t bytes);
/* Decodes a row that describes one piece of a large mail body into `out`. Returns ERR_CORRUPT if the row's size or
 * checksum is wrong. */
MUST_CHECK enum err body_piece_row_decode(struct slice key, struct slice row, struct repl_piece *out);

/* Returns how many mail bodies the calling thread has marked for deletion (repl_body_kill) so far. The caller
 * compares the count before and after applying an entry, to learn whether there are new bodies to delete. */
uint64_t body_kills(void);

/* The position of a purge, which deletes the mail bodies that nothing references any more. It walks through a
 * replica's marked bodies in key order, and stops at the index of the first entry that is still in the log. */
struct body_purge {
    /* Together with `ordinal`, identifies the next unreferenced mail body that the purge examines. */
    uint64_t index;
    uint16_t ordinal;
    /* Earliest time at which one of the mail bodies that the purge has skipped may be deleted, or UINT64_MAX if it
     * has skipped none. */
    uint64_t due_ms;
};

#define BODY_PURGE_START                                                                                               \
    {                                                                                                                  \
        .index = 0, .ordinal = 0, .due_ms = UINT64_MAX                                                                 \
    }

/* Runs one step of purge `p`: deletes the mail bodies whose entry index is below `log_first` and that have been
 * marked as unreferenced for at least `retention_ms`. Reduces *rows_left by the rows deleted or examined, and stops
 * when it reaches 0. Adds the number of deleted rows to *out_deleted. Sets *out_done when all marked bodies have
 * been examined; p->due_ms then says when another purge is worthwhile. */
MUST_CHECK enum err body_purge_step(struct kv_txn *t, uint32_t replica, struct body_purge *p, uint64_t log_first,
                                    uint64_t now_ms, uint64_t retention_ms, size_t *rows_left, size_t *out_deleted,
                                    bool *out_done);
