/* Encodes and decodes the payload of a REPL_MESSAGE_HEALTH. These messages carry what the replicas of a group tell
 * each other about damage, and an operator's commands to a replica. Sizes below are in bytes, and numbers are
 * little-endian:
 *
 *   kind(1) flags(1) id(8) first(8) index(8) last index(8) node(8) change(4) digest(4) rows
 *
 * Guarantees: Decoding checks the size and the kind. It does not check `rows`, which points into the received bytes.
 *
 * Threads: The functions have no state, so any thread may call them.
 *
 * Failures: Decoding returns ERR_CORRUPT for a malformed message, which the caller drops. Encoding returns ERR_LIMIT
 * or ERR_NOMEM if the buffer cannot grow. */
#pragma once

#include "replication/raft/message.h"

enum health_kind {
    /* Asks for the state's digest after the entries in (first, index]. The sender has applied up to `index`. */
    HEALTH_DIGEST_ASK = 1,
    /* Answers HEALTH_DIGEST_ASK. `digest` is the state's digest at `index`, and `change` is how the entries in
     * (first, index] changed it. */
    HEALTH_DIGEST,
    /* Announces that a majority of the voters has `digest` at `index`. `node` is a server with that digest. */
    HEALTH_MAJORITY,
    /* Asks for the row or body whose key is in `rows`, for the repair `id`. `index` is the sender's applied index.
     * An `id` of 0 asks only for the receiver's status, and the answer repeats `first`. */
    HEALTH_ROWS_ASK,
    /* Answers HEALTH_ROWS_ASK with the same `id`. It has the sender's applied `index`, `digest` and `last_index`,
     * and `rows` encoded as in a replica copy. */
    HEALTH_ROWS,
    /* Tells a follower that it has acknowledged entry `index` in this term, although it now says that it lacks that
     * entry. */
    HEALTH_ACKNOWLEDGED,
    /* Reports that the rows of `node` do not match its digest. `node` is the sender or the receiver. */
    HEALTH_LOST_WRITE,
    HEALTH_OFFER,   /* An operator's command that offers `rows` from a backup for repairs. */
    HEALTH_REBUILD, /* An operator's command to replace the replica with a copy from `node`. */
};

enum health_flag {
    HEALTH_HAS_CHANGE = 1,
    HEALTH_HAS_DIGEST = 2,
    HEALTH_COMPARED = 4, /* A comparison has shown that a majority has the sender's digest. */
    HEALTH_SOUND = 8,    /* The sender's replica is undamaged, and can be the source of a copy. */
    HEALTH_LEADS = 16,
    HEALTH_LAST = 32, /* This is the last message of the answer; the sender has no more rows for it. */
    /* An offered body is accepted only if each stored chunk confirms it (volume_order_offer). */
    HEALTH_NEEDS_PROOF = 64,
};

struct health_message {
    enum health_kind kind;
    unsigned flags;
    struct node_id from;
    uint64_t term; /* The sender's current Raft term. */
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
/* Decodes the payload of the HEALTH message `outer`. Returns ERR_CORRUPT if it is too short or has an unknown kind. */
MUST_CHECK enum err health_message_get(const struct repl_message *outer, struct health_message *out);
