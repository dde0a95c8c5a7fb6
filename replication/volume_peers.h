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
    /* Asks for the state digest (a checksum over all state rows) after the log entries in (first, index]. The sender
     * has applied the entries up to `index`. */
    HEALTH_DIGEST_ASK = 1,
    /* Answers HEALTH_DIGEST_ASK. The field `digest` is the sender's state checksum at log index `index`, and the
     * field `change` is the amount by which the entries in (first, index] changed that checksum. */
    HEALTH_DIGEST,
    /* Announces that a majority of the voters has the state checksum `digest` at log index `index`. The field `node`
     * names a server with that checksum. */
    HEALTH_MAJORITY,
    /* Asks for an intact copy of the row or mail body whose key is in the field `rows`. `id` identifies the repair,
     * and `index` is the sender's applied index. An `id` of 0 asks only for the status of the receiver's replica,
     * and the answer then echoes the field `first`. */
    HEALTH_ROWS_ASK,
    /* Answers HEALTH_ROWS_ASK with the same `id`. It carries the sender's applied index (`index`), state checksum
     * (`digest`) and last log index (`last_index`), and the requested `rows`, encoded as in a replica copy. */
    HEALTH_ROWS,
    /* Tells a follower that the follower acknowledged entry `index` earlier in this term, although it now says that
     * it lacks that entry. */
    HEALTH_ACKNOWLEDGED,
    /* Reports that the state rows on the server `node` do not match that server's state checksum, so its disk has
     * lost a write. `node` is the sender or the receiver. */
    HEALTH_LOST_WRITE,
    HEALTH_OFFER,   /* An operator's command that offers `rows` from a backup for repairs. */
    HEALTH_REBUILD, /* An operator's command to replace the replica with a copy from `node`. */
};

enum health_flag {
    HEALTH_HAS_CHANGE = 1,
    HEALTH_HAS_DIGEST = 2,
    /* A comparison has shown that a majority of the voters has the same state checksum as the sender. */
    HEALTH_COMPARED = 4,
    HEALTH_SOUND = 8, /* The sender's replica is undamaged, and can be the source of a copy. */
    HEALTH_LEADS = 16,
    HEALTH_LAST = 32, /* This is the last message of the answer; the sender has no more rows for it. */
    /* A mail body that a backup offers for a repair is accepted only if each stored chunk has the same checksum or
     * the same data as the offered chunk (volume_order_offer). */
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
