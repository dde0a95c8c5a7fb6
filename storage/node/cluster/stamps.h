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

/* The stamps of this node and its peers. A stamp is an increasing number that a node saves and sends to its peers,
 * so that it can detect a rollback of its data directory. All zeros represents a node without the file
 * `node.stamps`, which ignores any evidence of a rollback. */
struct stamps {
    /* This node's stamp (its rollback-detection counter) as found on disk at startup, or as saved when the node last
     * recovered from a rollback of its data directory. */
    uint64_t at_start;
    uint64_t own; /* This node's current stamp (its rollback-detection counter), which is already on disk. */
    /* If a peer remembers a stamp (rollback-detection counter) of this node that is higher than at_start, this
     * node's data directory was rolled back. This field is the highest such stamp, or 0 if no rollback was detected. */
    uint64_t claimed;
    size_t n;
    struct stamps_peer {
        struct node_id node;
        uint64_t stamp;
        /* True once this peer has sent a header which shows that this node's data directory was not rolled back.
         * Only then does this node send the peer a new stamp (rollback-detection counter). The new stamp replaces
         * the one that the peer remembers, which is the evidence of a rollback. */
        bool has_agreed;
    } peers[DIR_NODES_ROWS_MAX];
};

static inline bool stamps_is_rolled_back(const struct stamps *s)
{
    return s->claimed != 0;
}

/* Writes the rollback-detection header for a batch of Raft messages to the node `to`. */
void stamps_head_put(const struct stamps *s, struct node_id to, uint8_t out[STAMPS_HEAD_BYTES]);
/* Records the rollback-detection header of a batch of Raft messages from the node `from`. Afterwards,
 * stamps_is_rolled_back returns whether this node's data directory was found to be rolled back. */
void stamps_head_take(struct stamps *s, struct node_id from, const uint8_t head[STAMPS_HEAD_BYTES]);

/* Returns the next value of this node's stamp (its rollback-detection counter), for the caller to save. has_healed
 * is true if the node's data directory was rolled back and all its replicas have caught up since. */
uint64_t stamps_next(const struct stamps *s, bool has_healed, uint64_t wall_ms);
/* Records that `own`, the new value of this node's rollback-detection counter, has been flushed to disk. If
 * has_healed is true, the node also stops counting as rolled back. */
void stamps_saved(struct stamps *s, uint64_t own, bool has_healed);

MUST_CHECK enum err stamps_file_encode(const struct stamps *s, uint64_t own, struct buf *out);
/* Decodes the contents of `node.stamps` into `out`, which must be all zeros. Returns ERR_CORRUPT, and leaves `out`
 * unchanged, if the contents are damaged. */
MUST_CHECK enum err stamps_file_decode(struct slice bytes, struct stamps *out);
