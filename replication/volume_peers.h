/* What the replicas of a group tell each other about damage, and an operator's orders to one of them: the rest of a
 * REPL_MESSAGE_HEALTH. Bytes, little-endian: kind(1) flags(1) id(8) first(8) index(8) last index(8) node(8) change(4)
 * digest(4) rows. */
#pragma once

#include "replication/raft/message.h"

enum health_kind {
    HEALTH_DIGEST_ASK = 1, /* first, index: the sender has applied up to index */
    HEALTH_DIGEST,         /* first, index; change of the entries between them, digest at index */
    HEALTH_MAJORITY,       /* index, digest: a majority has this one, `node` among them */
    HEALTH_ROWS_ASK,       /* id, applied index; rows: one key. Id 0 wants only the flags, and `first` comes back */
    HEALTH_ROWS,           /* id; the sender's applied index, its digest and last index; rows as in a copy */
    HEALTH_ACKNOWLEDGED,   /* index: the receiver has acknowledged it in this term, and now says that it lacks it */
    HEALTH_LOST_WRITE,     /* node: its rows are not those of its digest. It is the sender or the receiver */
    HEALTH_OFFER,          /* rows */
    HEALTH_REBUILD,        /* node */
};

enum health_flag {
    HEALTH_HAS_CHANGE = 1,
    HEALTH_HAS_DIGEST = 2,
    HEALTH_COMPARED = 4, /* group_health.compared */
    HEALTH_SOUND = 8,    /* it can be the source of a copy */
    HEALTH_LEADS = 16,
    HEALTH_LAST = 32,        /* these rows end all that the sender has to give */
    HEALTH_NEEDS_PROOF = 64, /* See volume_order_offer. */
};

struct health_message {
    enum health_kind kind;
    unsigned flags;
    struct node_id from;
    uint64_t term; /* the sender's */
    uint64_t id;
    uint64_t first;
    uint64_t index;
    uint64_t last_index;
    struct node_id node;
    uint32_t change;
    uint32_t digest;
    struct slice rows;
};

static inline bool health_has(const struct health_message *m, enum health_flag flag)
{
    return (m->flags & (unsigned)flag) != 0;
}

MUST_CHECK enum err health_message_put(const struct health_message *m, struct shard_id shard, struct node_id to,
                                       struct buf *out);
/* ERR_CORRUPT. */
MUST_CHECK enum err health_message_get(const struct repl_message *outer, struct health_message *out);
