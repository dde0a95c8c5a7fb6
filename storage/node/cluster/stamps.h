/* This module holds the logic by which a node learns that it is running on an older copy of its data directory.
 * Every few seconds a node saves a higher number, its stamp, and then sends it to its peers, which save it too. Each
 * bundle of Raft messages starts with a header of two 8-byte numbers: the sender's stamp, and the last stamp that
 * the sender has heard from the receiver. If the latter is higher than the stamp that the receiver found on disk at
 * its start, the receiver's directory was rolled back.
 *
 * The file `node.stamps` contains "pillarbox-stamps 1\n", the node's own stamp (8 bytes), an id and a stamp for each
 * peer (8 bytes each), and a CRC-32C (4 bytes). All numbers are little-endian.
 *
 * Guarantees: The evidence of a rollback survives a restart, because a rolled-back node neither advances nor sends
 * its stamp until its replicas have caught up.
 *
 * Threads: The functions do no I/O and take no locks. rollback.c serializes the calls.
 *
 * Failures: Decoding a damaged file returns ERR_CORRUPT. Encoding fails only if the buffer cannot grow. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "storage/directory/nodes.h"

#define STAMPS_HEAD_BYTES 16
#define STAMPS_FILE_BYTES_MAX ((size_t)DIR_NODES_ROWS_MAX * 16 + 64)

/* The stamps of this node and its peers. All zeros represents a node without `node.stamps`, which ignores any
 * evidence of a rollback. */
struct stamps {
    /* The stamp that was on disk at the start, or when the node recovered from a rollback. */
    uint64_t at_start;
    uint64_t own; /* This node's current stamp, which is already on disk. */
    /* The highest stamp above at_start that a peer has heard from this node. 0 means that no rollback was detected. */
    uint64_t claimed;
    size_t n;
    struct stamps_peer {
        struct node_id node;
        uint64_t stamp;
        /* True once the peer has sent a header that shows no rollback. Only then is it sent a new stamp, because
         * that overwrites its evidence. */
        bool has_agreed;
    } peers[DIR_NODES_ROWS_MAX];
};

static inline bool stamps_is_rolled_back(const struct stamps *s)
{
    return s->claimed != 0;
}

/* Writes the header for a bundle of Raft messages to the node `to`. */
void stamps_head_put(const struct stamps *s, struct node_id to, uint8_t out[STAMPS_HEAD_BYTES]);
/* Records the header of a bundle from the node `from`. Afterwards, stamps_is_rolled_back shows whether it revealed a
 * rollback. */
void stamps_head_take(struct stamps *s, struct node_id from, const uint8_t head[STAMPS_HEAD_BYTES]);

/* Returns the stamp that should be saved next. has_healed is true if the node was rolled back and all its replicas
 * have caught up since. */
uint64_t stamps_next(const struct stamps *s, bool has_healed, uint64_t wall_ms);
/* Records that the stamp `own` has been flushed to disk. If has_healed is true, also clears the rolled-back state. */
void stamps_saved(struct stamps *s, uint64_t own, bool has_healed);

MUST_CHECK enum err stamps_file_encode(const struct stamps *s, uint64_t own, struct buf *out);
/* Decodes the contents of `node.stamps` into `out`, which must be all zeros. Returns ERR_CORRUPT, and leaves `out`
 * unchanged, if the contents are damaged. */
MUST_CHECK enum err stamps_file_decode(struct slice bytes, struct stamps *out);
