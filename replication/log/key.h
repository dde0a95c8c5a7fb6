/* Builds and parses the keys under which replication stores its rows in a volume. A key starts with a replica number
 * (4 bytes) and a letter. Replica number 0 is for the volume's own rows, and `n` below is any other number. Sizes
 * are in bytes.
 *
 *   0 'G' replica(4)                          a replica whose rows are to be deleted
 *   0 'H' shard(4)                            a second copy of the term and vote of the shard's replica (replicas.h)
 *   0 'I'                                     the cluster and node that own the volume (replication/volume_owner.h)
 *   0 'K'                                     the first key whose row has no checksum yet (kv_checked.c)
 *   0 'V'                                     volume row: format version, next replica number
 *   0 'R' shard(4)                            replica number of the shard
 *   n 'B' index(8) ordinal(2) chunk(4)        body chunk
 *   n 'C' index(8)                            configuration
 *   n 'L' index(8) [chunk(2)]                 log entry, or the continuation of a large entry
 *   n 'M'                                     meta row
 *   n 'M' 'b'                                 the space that the replica uses (usage.h)
 *   n 'M' 'k'                                 present if a backup has copied the replica
 *   n 'M' 't' index(8)                        when the entries from this index on were appended (time_index.h)
 *   n 'P' index(8) offset(8)                  piece of a staged body
 *   n 'Q' index(8) ordinal(2)                 marks a body as dead
 *   n 'S' ...                                 the state machine's rows
 *   n 'T' index(8)                            term range
 *
 * The other 'M' rows sort directly after the meta row, so that they share its leaf page. Older versions of the
 * program ignore them and do not update them.
 *
 * Guarantees: Numbers in keys are big-endian, so keys sort in numeric order, and all rows of one replica are
 * contiguous.
 *
 * Threads: The functions have no state, so any thread may call them.
 *
 * Failures: No function can fail. key_rest_set and key_with_replica do not check sizes, so the caller must pass at
 * most KEY_REST_BYTES_MAX bytes. */
#pragma once

#include "proto/base/bytes.h"
#include "proto/base/kv.h"
#include "proto/base/slice.h"

#define KEY_BYTES_MAX 21
/* Size of the start of a key: the replica number, and the letter that gives the row's type. */
#define KEY_HEAD_BYTES 5
#define KEY_INDEX_BYTES 13
#define KEY_BODY_BYTES 15 /* Size of a mail body's key without the chunk number. */
#define KEY_PIECE_BYTES 21

struct repl_key {
    uint8_t b[KEY_BYTES_MAX];
    uint8_t n;
};

/* Size of the replica number at the start of a key. The remainder of a key is called its "rest", and struct key_rest
 * holds one. */
#define KEY_REPLICA_BYTES 4
#define KEY_REST_BYTES_MAX (KV_KEY_BYTES_MAX - KEY_REPLICA_BYTES)
struct key_rest {
    uint16_t n;
    uint8_t b[KEY_REST_BYTES_MAX];
};

static inline struct slice key_rest_slice(const struct key_rest *k)
{
    return slice_make(k->b, k->n);
}

static inline void key_rest_set(struct key_rest *k, struct slice rest)
{
    k->n = (uint16_t)rest.n;
    memcpy(k->b, rest.p, rest.n);
}

/* Returns the smallest possible key, a single zero byte. */
static inline struct slice key_before_all(void)
{
    return slice_make("", 1);
}

static inline struct slice key_without_replica(struct slice key)
{
    return slice_sub(key, KEY_REPLICA_BYTES, key.n);
}

static inline struct slice key_with_replica(uint32_t replica, struct slice rest, uint8_t scratch[KV_KEY_BYTES_MAX])
{
    put_be32(scratch, replica);
    memcpy(scratch + KEY_REPLICA_BYTES, rest.p, rest.n);
    return slice_make(scratch, KEY_REPLICA_BYTES + rest.n);
}

static inline struct slice repl_key_slice(const struct repl_key *k)
{
    return slice_make(k->b, k->n);
}

static inline struct repl_key key_head(uint32_t replica, char letter)
{
    struct repl_key k;
    put_be32(k.b, replica);
    k.b[4] = (uint8_t)letter;
    k.n = KEY_HEAD_BYTES;
    return k;
}

static inline struct repl_key key_index(uint32_t replica, char letter, uint64_t index)
{
    struct repl_key k = key_head(replica, letter);
    put_be64(k.b + 5, index);
    k.n = KEY_INDEX_BYTES;
    return k;
}

static inline struct repl_key key_beside_meta(uint32_t replica, char kind)
{
    struct repl_key k = key_head(replica, 'M');
    k.b[k.n++] = (uint8_t)kind;
    return k;
}

static inline struct repl_key key_log_chunk(uint32_t replica, uint64_t index, uint16_t chunk)
{
    struct repl_key k = key_index(replica, 'L', index);
    put_be16(k.b + KEY_INDEX_BYTES, chunk);
    k.n = KEY_INDEX_BYTES + 2;
    return k;
}

/* Returns the key that identifies a mail body. `letter` is 'B' for the key prefix of the body's chunks, or 'Q' for
 * the row that marks the body as unreferenced. */
static inline struct repl_key key_body(uint32_t replica, char letter, uint64_t index, uint16_t ordinal)
{
    struct repl_key k = key_index(replica, letter, index);
    put_be16(k.b + KEY_INDEX_BYTES, ordinal);
    k.n = KEY_BODY_BYTES;
    return k;
}

static inline struct repl_key key_chunk(uint32_t replica, uint64_t index, uint16_t ordinal, uint32_t chunk)
{
    struct repl_key k = key_body(replica, 'B', index, ordinal);
    put_be32(k.b + KEY_BODY_BYTES, chunk);
    k.n = KEY_BODY_BYTES + 4;
    return k;
}

static inline struct repl_key key_piece(uint32_t replica, uint64_t index, uint64_t offset)
{
    struct repl_key k = key_index(replica, 'P', index);
    put_be64(k.b + KEY_INDEX_BYTES, offset);
    k.n = KEY_PIECE_BYTES;
    return k;
}

static inline struct repl_key repl_key_shard(uint32_t shard)
{
    struct repl_key k = key_head(0, 'R');
    put_be32(k.b + 5, shard);
    k.n = KEY_HEAD_BYTES + 4;
    return k;
}

static inline struct repl_key key_garbage(uint32_t replica)
{
    struct repl_key k = key_head(0, 'G');
    put_be32(k.b + 5, replica);
    k.n = KEY_HEAD_BYTES + 4;
    return k;
}

/* Writes the key prefix of a replica's state rows to `out`. The functions of body.h accept the same prefix
 * (volume_state_prefix). */
static inline void key_state_prefix(uint32_t replica, uint8_t out[5])
{
    put_be32(out, replica);
    out[4] = 'S';
}

/* Returns true if `key` begins with the replica number `replica`, followed by the row type `letter`. */
static inline bool key_under(struct slice key, uint32_t replica, char letter)
{
    return key.n >= KEY_HEAD_BYTES && get_be32(key.p) == replica && key.p[4] == (uint8_t)letter;
}
