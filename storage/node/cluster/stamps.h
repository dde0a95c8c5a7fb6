/* How a node learns that it runs on an older copy of its data directory. Pure.
 *
 * Every few seconds a node saves a higher *stamp*, and then tells it to its peers, which save it too. Each bundle of
 * Raft messages has a head: stamp of the sender(8), last stamp that it has heard from the receiver(8). If that is
 * higher than the one which the receiver found at its start, its directory was *rolled back*.
 *
 * The file `node.stamps`: "pillarbox-stamps 1\n" own(8), for each peer id(8) stamp(8), crc32c(4); little-endian. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "storage/directory/nodes.h"

#define STAMPS_HEAD_BYTES 16
#define STAMPS_FILE_BYTES_MAX ((size_t)DIR_NODES_ROWS_MAX * 16 + 64)

/* Zeroed, it is a node without the file, which believes no peer. */
struct stamps {
    uint64_t at_start;
    uint64_t own;     /* it is on disk */
    uint64_t claimed; /* the highest stamp above at_start that a peer has heard; 0: the node is not rolled back */
    size_t n;
    struct stamps_peer {
        struct node_id node;
        uint64_t stamp;
        bool has_agreed; /* only then is it told a new stamp, which replaces its evidence */
    } peers[DIR_NODES_ROWS_MAX];
};

static inline bool stamps_is_rolled_back(const struct stamps *s)
{
    return s->claimed != 0;
}

void stamps_head_put(const struct stamps *s, struct node_id to, uint8_t out[STAMPS_HEAD_BYTES]);
void stamps_head_take(struct stamps *s, struct node_id from, const uint8_t head[STAMPS_HEAD_BYTES]);

/* The stamp to save next. has_healed: the replicas of a node that was rolled back have caught up. */
uint64_t stamps_next(const struct stamps *s, bool has_healed, uint64_t wall_ms);
/* It is on disk. */
void stamps_saved(struct stamps *s, uint64_t own, bool has_healed);

MUST_CHECK enum err stamps_file_encode(const struct stamps *s, uint64_t own, struct buf *out);
/* `out` is zeroed. ERR_CORRUPT leaves it so. */
MUST_CHECK enum err stamps_file_decode(struct slice bytes, struct stamps *out);
