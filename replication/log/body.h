/* Bodies: bytes that travel with an entry, stored once in chunk rows of their own. A staged body is the entries that
 * brought it: each CHUNK entry's bytes are a body (its index, REPL_ORDINAL_PIECE), and piece rows name them under the
 * index that the body was reserved with. A packed piece stands for another number of bytes than it has: offsets and
 * sizes of the body count those, and only the state machine knows how to unpack it. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/kv.h"
#include "replication/log/entry.h"

#define REPL_BODY_CHUNK_DATA (KV_CHUNK_BYTES - 4)

/* LMDB loses about one and a half rows of each leaf that it splits, and gives a row of more than half a page a page of
 * its own. Compressed mail would leave a third of its pages empty. So a small body can lie in short chunks, five of
 * which fill a leaf. Their numbers begin at BODY_SHORT_FIRST. From four of them on, a whole page is cheaper. */
#define BODY_SHORT_DATA 782u
#define BODY_SHORT_BYTES_MAX (4 * (size_t)BODY_SHORT_DATA)
#define BODY_SHORT_FIRST 0x80000000u

/* The data of every chunk but a body's last. */
static inline size_t body_chunk_full(uint32_t chunk)
{
    return chunk >= BODY_SHORT_FIRST ? BODY_SHORT_DATA : REPL_BODY_CHUNK_DATA;
}

/* --- for state machines and readers; prefix as from volume_state_prefix --- */

/* Appends bytes [off, off + n) of body (index, ordinal) to out. ERR_NOTFOUND; ERR_CORRUPT: a checksum is wrong;
 * ERR_UNSUPPORTED: some of them lie in a packed piece. */
MUST_CHECK enum err repl_body_read(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                                   uint64_t off, size_t n, struct buf *out);
/* The first REPL_BODY_CHUNK_DATA bytes of a body that is not staged, or all of a shorter one: where they lie in the
 * store, or gathered in `scratch`. ERR_NOTFOUND, ERR_CORRUPT. */
MUST_CHECK enum err repl_body_start(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                                    uint8_t scratch[BODY_SHORT_BYTES_MAX], struct slice *out);

/* A piece of a staged body. Its bytes are body (index, REPL_ORDINAL_PIECE). */
struct repl_piece {
    uint64_t offset; /* within the staged body */
    uint64_t index;
    uint32_t bytes;
    uint32_t raw_bytes; /* that a packed piece stands for; 0: it is plain */
};
/* How many bytes of the staged body a piece is. */
static inline uint32_t repl_piece_span(uint32_t bytes, uint32_t raw_bytes)
{
    return raw_bytes != 0 ? raw_bytes : bytes;
}
/* The piece that holds byte `offset` of a staged body. ERR_NOTFOUND: the body is shorter, or not a staged one.
 * ERR_CORRUPT. */
MUST_CHECK enum err repl_body_piece(struct kv_txn *t, const uint8_t prefix[5], uint64_t staged, uint64_t offset,
                                    struct repl_piece *out);
/* Marks a body dead. Apply calls it, inside the turn's transaction; the chunks are deleted once the log and the
 * retention allow. */
MUST_CHECK enum err repl_body_kill(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                                   uint64_t now_ms);
/* Bytes applied so far of a body, which may be a staged one: 0 when there is none. Every replica has the same at the
 * same index. */
MUST_CHECK enum err repl_body_bytes(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                                    uint64_t *out_bytes);

/* The state names this body, and it cannot be read or lacks bytes: the volume is to repair it. A chunk whose checksum
 * is wrong is reported by its read. Any thread. */
void repl_body_report(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal);

/* --- for replication --- */

/* Ordinal of the bodies that are pieces of staged ones. */
#define REPL_ORDINAL_PIECE 0xFFFFu
/* Ordinal under which the bytes that came with an entry are stored. */
static inline uint16_t repl_entry_ordinal(enum repl_entry_type type)
{
    return (uint16_t)(type == REPL_ENTRY_CHUNK ? REPL_ORDINAL_PIECE : 0);
}

/* Writes the chunks of bytes [off, off + n) of a body; off is a multiple of REPL_BODY_CHUNK_DATA. */
MUST_CHECK enum err body_write(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal, uint64_t off,
                               struct slice bytes);
/* Writes the body that came with an entry. may_cut: a small one goes into short chunks. */
MUST_CHECK enum err body_write_entry(struct kv_txn *t, uint32_t replica, const struct repl_entry *entry, bool may_cut);
/* Deletes the chunks of every body of an entry: it is cut off the log. */
MUST_CHECK enum err body_drop(struct kv_txn *t, uint32_t replica, uint64_t index);
MUST_CHECK enum err body_is_dead(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal, bool *out_dead);

/* The data of a chunk row. ERR_CORRUPT: checksum, place or size. */
MUST_CHECK enum err body_chunk_decode(struct slice key, struct slice row, struct slice *out_data);

/* The same for a row that was read in t. Damage is noted for the volume. */
MUST_CHECK enum err body_chunk_read(struct kv_txn *t, struct slice key, struct slice row, struct slice *out_data);
/* Whether the chunk is a body's first one, or the one behind the row `before`. */
bool body_chunk_follows(struct slice before, struct slice key);

/* What a body's own chunks are like. */
enum body_condition {
    BODY_ABSENT,
    BODY_DAMAGED,   /* one is, or one is missing before another */
    BODY_ENDS_FULL, /* all are sound, but the last one is full: more may be missing */
    BODY_WHOLE,
};
/* out_sound: how many are sound, up to the first one that is damaged or missing. */
MUST_CHECK enum err body_examine(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal,
                                 enum body_condition *out, uint32_t *out_sound);

/* The data of a CHUNK entry: whose bytes these are. 16 bytes, or 20 for a packed piece. */
struct body_piece {
    uint64_t staged; /* index of the reservation */
    uint64_t offset;
    uint32_t raw_bytes; /* as in repl_piece */
};
#define BODY_PIECE_BYTES 16
#define BODY_PIECE_BYTES_MAX 20
/* Returns how many bytes it wrote. */
size_t body_piece_put(const struct body_piece *p, uint8_t out[BODY_PIECE_BYTES_MAX]);
MUST_CHECK enum err body_piece_get(struct slice data, struct body_piece *out);
/* Where a CHUNK entry's bytes belong: *out_adds when they continue the body. *out_status: OK (they do, or repeat a
 * piece that is there), ERR_INVAL (a gap, or it overlaps), ERR_STALE (the body is dead). */
MUST_CHECK enum err body_piece_place(struct kv_txn *t, uint32_t replica, const struct body_piece *p, uint32_t bytes,
                                     bool *out_adds, enum err *out_status);
/* Makes the bytes of entry `index`, stored already, the body's next piece. Only when body_piece_place says that it
 * adds.
 */
MUST_CHECK enum err body_piece_store(struct kv_txn *t, uint32_t replica, uint64_t index, const struct body_piece *p,
                                     uint32_t bytes);
/* ERR_CORRUPT. */
MUST_CHECK enum err body_piece_row_decode(struct slice key, struct slice row, struct repl_piece *out);

/* Bodies killed by this thread since the process started: tells a volume that an apply made work for the purge. */
uint64_t body_kills(void);

/* Where a purge stands: it walks the dead bodies in key order, up to the log's head. */
struct body_purge {
    uint64_t index; /* next row to look at */
    uint16_t ordinal;
    uint64_t due_ms; /* earliest time at which a row seen so far may go, UINT64_MAX = none */
};

#define BODY_PURGE_START                                                                                               \
    {                                                                                                                  \
        .index = 0, .ordinal = 0, .due_ms = UINT64_MAX                                                                 \
    }

/* Deletes dead bodies of entries below log_first that died retention_ms ago or earlier; *rows_left counts rows deleted
 * or looked at. *out_done: the walk came to its end (p->due_ms tells when the next one pays). *out_deleted: rows
 * deleted. */
MUST_CHECK enum err body_purge_step(struct kv_txn *t, uint32_t replica, struct body_purge *p, uint64_t log_first,
                                    uint64_t now_ms, uint64_t retention_ms, size_t *rows_left, size_t *out_deleted,
                                    bool *out_done);
