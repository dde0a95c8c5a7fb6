/* What a replicated group and its user have in common: the state machine that it drives, and what enters it. The group
 * knows nothing of mail: an entry is a type and bytes. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/base/kv.h"
#include "proto/base/queue.h"
#include "replication/log/entry.h"

#define REPL_RESULT_BYTES_MAX (1024 * 1024) /* limit of the buf that apply writes its result to */

/* Where an entry stands when it is applied. */
struct repl_position {
    uint64_t index;
    uint64_t term;
};

/* The replicated state machine. All calls come from the volume's thread inside its write transaction. */
struct repl_fsm {
    void *ctx;
    /* Pure function of (state, entry). The body of an entry is body (pos.index, ordinal 0), already stored; body_bytes
     * is its size. `result` is empty and gets the bytes to answer the proposer with, at most REPL_RESULT_BYTES_MAX.
     *
     * The entry's outcome, refusals included, is in the result. An error means that the transaction cannot go on.
     * ERR_FULL, ERR_NOMEM: it is aborted and tried again, at last with this entry alone. If that fails too, the
     * proposer is answered ERR_FULL or ERR_OVERLOAD and the entry never existed. ERR_CORRUPT: this shard stops until
     * the node is repaired, and the others go on. */
    enum err (*apply)(void *ctx, struct kv_txn *txn, struct repl_position pos, struct slice data, uint32_t body_bytes,
                      struct buf *result);
    /* The transaction of the preceding applies is durable, or was thrown away: then the same entries are applied again
     * later. May be NULL. */
    void (*committed)(void *ctx);
    void (*aborted)(void *ctx);
    /* May a chunk of the staged body `index` be stored? Asked in the transaction that stores it, so that none comes
     * after the upload has ended. `bytes` is what the chunk adds to the body; 0: nothing, because it repeats what is
     * there or is refused anyway. OK with bytes: it is stored, so count it. ERR_FULL, ERR_NOMEM, ERR_CORRUPT, ERR_IO:
     * as from apply. Any other error is the answer to the proposer. A pure function of (state, entry) too. NULL: always
     * OK. */
    enum err (*staged)(void *ctx, struct kv_txn *txn, uint64_t index, uint32_t bytes);
    /* The state lies under another prefix from now on (a copy replaced it). NULL: it never does (one server only). */
    void (*moved)(void *ctx, const uint8_t prefix[5]);
    /* Whether every program that may get the rows of this command's body reads short chunks (replication/log/body.h).
     * A pure function of the entry's data. NULL: never. */
    bool (*reads_short_chunks)(struct slice data);
};

/* A write waiting in the inbox. Owned by the submitter until done is called (on the volume's thread, after the commit).
 */
struct proposal {
    struct queue_node node;
    uint64_t index;    /* the volume's own: of its entry, */
    uint8_t piece[20]; /* and that entry's data when it is a chunk */
    uint32_t shard;
    bool grows;          /* refused with ERR_FULL above the watermark */
    bool is_provisional; /* its answer acknowledges no mail, so it does not wait for the digests of a majority */
    struct slice data;   /* must stay valid until done */
    struct slice body;
    /* != 0: one chunk of a staged body: `body` is stored at staged_offset of body (staged_index, ordinal 0), by an
     * entry of its own (deploy/docs/adr/0004); data is empty. Chunks of one body come in order. ERR_INVAL: a gap, an
     * overlap, an index that no entry has yet. Writing the same again is fine (a retry). ERR_STALE: the body is dead.
     * Whatever else the state machine says (repl_fsm.staged). */
    uint64_t staged_index;
    uint64_t staged_offset;
    /* != 0: the chunk is packed, and stands for so many bytes of the body (replication/log/body.h). Programs that do
     * not know such chunks stop the shard at one: the proposer sees to it that there are none. */
    uint32_t staged_raw_bytes;
    /* status OK: the entry is durable and applied, result is what apply produced (valid during the call). Otherwise it
     * was not logged (ERR_FULL, ERR_NOT_LEADER, ERR_OVERLOAD, ERR_LIMIT) or its result is unknown (ERR_UNAVAILABLE:
     * retry with the same request id; leadership was lost). Must not call into the volume but for volume_leads,
     * volume_state_prefix and volume_stats; new proposals go through the next turn. */
    void (*done)(struct proposal *p, enum err status, struct slice result);
};

/* What a node sent: messages, each behind its length(4). The volume keeps it until release is called (on its thread).
 */
struct repl_received {
    struct queue_node node;
    struct node_id from; /* whose link it came over: a message that names another sender is dropped */
    struct slice bytes;
    void (*release)(struct repl_received *r);
    uint32_t refs; /* the volume's: entries that wait for the disk refer to the bytes */
};
