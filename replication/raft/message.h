/* Encodes and decodes the messages between the replicas of a group: Raft's messages, those of replica copies, and
 * those about damage. Sizes below are in bytes, and numbers are little-endian. Every message begins with type(1)
 * flags(1) attempt(2) shard(4) from(8) to(8) term(8), and continues according to its type:
 *
 *   APPEND         prev index(8) prev term(8) commit(8) entries(4) [sent(8)], for each entry: term(8) type(1) 0(3)
 *                  data bytes(4) body bytes(4) data body      flags: 32 sent is present, 128 full
 *   APPEND_RESULT  rejected(8) last index(8) [sent(8)]        flags: 32 sent is present, 128 full
 *   VOTE           last index(8) last term(8)                 flags: 1 pre-vote, 2 disrupt leader
 *   VOTE_RESULT    -                                          flags: 1 pre-vote, 4 granted
 *   SNAPSHOT       index(8) term(8) configuration index(8) bytes(4) configuration
 *   TIMEOUT_NOW    last index(8) last term(8)
 *   COPY_PULL      copy(8) done(8) upto(8) [ranges]           flags: 8 again, 64 resumes
 *   COPY_ROWS      copy(8) sequence(8) index(8) index term(8) configuration index(8) configuration bytes(4)
 *                  configuration rows                         flags: 8 again, 16 last, 64 resumes
 *   HEALTH         see replication/volume_peers.h
 *
 * Older versions of the program drop HEALTH messages and ignore the flags 64 and 128. They are never sent ranges.
 *
 * Guarantees: Decoding checks every length in the bytes from a peer. The slices of a decoded message point into
 * those bytes, which must stay valid.
 *
 * Threads: The functions have no state, so any thread may call them.
 *
 * Failures: Decoding returns ERR_CORRUPT for a malformed message, which the caller drops. Encoding returns ERR_LIMIT
 * or ERR_NOMEM if the buffer cannot grow. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "replication/log/entry.h"

#define REPL_MESSAGE_HEAD_BYTES 32
#define REPL_MESSAGE_ENTRIES_MAX 256
/* Size at which an AppendEntries is split into several messages. It leaves space for the largest entry plus headers. */
#define REPL_MESSAGE_BYTES_MAX (REPL_ENTRY_BYTES_MAX + 1024)

enum repl_message_type {
    REPL_MESSAGE_APPEND = 1,
    REPL_MESSAGE_APPEND_RESULT,
    REPL_MESSAGE_VOTE,
    REPL_MESSAGE_VOTE_RESULT,
    REPL_MESSAGE_SNAPSHOT,
    REPL_MESSAGE_TIMEOUT_NOW,
    REPL_MESSAGE_COPY_PULL, /* This type and the next belong to replica copies (replication/copy/copy.h). */
    REPL_MESSAGE_COPY_ROWS,
    REPL_MESSAGE_HEALTH, /* A message about damage and its repair (replication/volume_peers.h). */
};

/* A decoded message of any type. Members that the type does not use are 0. */
struct repl_message {
    enum repl_message_type type;
    struct shard_id shard;
    struct node_id from;
    struct node_id to;
    uint64_t term;
    /* A log index. In APPEND, it is the index before the first entry. In APPEND_RESULT, VOTE and TIMEOUT_NOW, it is
     * the sender's last index. In SNAPSHOT and the last COPY_ROWS, it is the index of the state. */
    uint64_t index;
    uint64_t index_term;
    uint64_t commit;   /* In APPEND, the leader's commit index. */
    uint64_t rejected; /* In APPEND_RESULT, the index that the follower rejected, or 0 on success. */
    /* In APPEND, the sending time on the leader's clock, or 0 if the leader uses no read leases. In APPEND_RESULT,
     * the latest such time that the follower has heard. */
    uint64_t sent_ms;
    /* In APPEND, true if the leader is refusing proposals that would make the store grow. In APPEND_RESULT, true if
     * the follower is short of disk space. */
    bool full;
    bool pre_vote;
    bool disrupt;
    bool granted;
    uint64_t configuration_index; /* In SNAPSHOT and the last COPY_ROWS, the log index of `configuration`. */
    struct slice configuration;   /* In SNAPSHOT and the last COPY_ROWS, the encoded configuration. */
    uint64_t copy;
    /* In COPY_PULL and COPY_ROWS, a counter that the receiver of a replica copy increments each time that it repeats
     * a request. The receiver ignores batches that carry another value. */
    uint16_t attempt;
    /* In COPY_PULL, the number of the last batch that the receiver has. In COPY_ROWS, the number of this batch. */
    uint64_t sequence;
    uint64_t upto; /* In COPY_PULL, the highest batch number that the receiver accepts. */
    /* In COPY_PULL, true if the source must resend the batches after `sequence`. In COPY_ROWS, true if the source
     * does not know this copy. */
    bool again;
    /* In COPY_PULL, true if the receiver has rows from an earlier, interrupted replica copy. In COPY_ROWS, true if a
     * later copy may resume from the rows in this message. */
    bool resumes;
    bool last; /* In COPY_ROWS, true for the final batch, which has `index` and `configuration` set. */
    /* The payload of COPY_ROWS or HEALTH. In COPY_PULL, the receiver's key ranges (copy/copy_ranges.h). */
    struct slice rows;
    size_t n_entries; /* In APPEND, the number of entries in `entries`. Decode them with repl_message_entry. */
    struct slice entries;
};

/* Appends the encoding of `m` to `out`. An APPEND is written without entries; add them with repl_message_put_entry. */
MUST_CHECK enum err repl_message_put(const struct repl_message *m, struct buf *out);
/* Adds entry `e` to the APPEND message that begins at offset `at` of `out`, and that must be the last message in
 * `out`. */
MUST_CHECK enum err repl_message_put_entry(struct buf *out, size_t at, const struct repl_entry *e);
size_t repl_message_entry_bytes(const struct repl_entry *e);

/* Decodes `bytes` into `out`, whose slices then point into `bytes`. Returns ERR_CORRUPT if a length is wrong, a type
 * is unknown, the entries' terms decrease, or a configuration entry is not the first entry. The Raft library
 * mishandles that last case (replication/README.md). */
MUST_CHECK enum err repl_message_get(struct slice bytes, struct repl_message *out);
/* Decodes the next entry of a validated APPEND from *rest, and advances *rest, which the caller initializes to
 * m->entries. The entry's index is not encoded, so the caller must set it. */
void repl_message_entry(struct slice *rest, struct repl_entry *out);
