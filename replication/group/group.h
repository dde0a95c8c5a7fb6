/* Defines the interface between a Raft group and its user: the state machine that the group drives, the proposals
 * that are submitted to it, and the messages that it receives. The group knows nothing about mail; to it, an entry
 * is a type and bytes.
 *
 * Guarantees: Committed entries are applied in log order, in the same transaction that records the applied index. A
 * proposal completes with OK only after its entry is committed and applied. Proposals and received messages belong
 * to the caller, and must stay valid until their callback runs.
 *
 * Threads: The volume makes all callbacks on its own thread. A prefetch job (group_prefetch.h) also calls the
 * callbacks `apply` and `staged`, on another thread and with a separate instance of the state machine.
 *
 * Failures: If a transaction is aborted or lost in a crash, its committed entries are applied again, so `apply` must
 * be deterministic. If a proposal completes with ERR_UNAVAILABLE, its entry may or may not be committed. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/base/kv.h"
#include "proto/base/queue.h"
#include "replication/log/entry.h"

#define REPL_RESULT_BYTES_MAX (1024 * 1024) /* Maximum size of the result that repl_fsm.apply may write. */

/* The index and term of a log entry. */
struct repl_position {
    uint64_t index;
    uint64_t term;
};

/* The callbacks of a replicated state machine. They are called on the volume's thread, which drives all Raft groups
 * of this node. */
struct repl_fsm {
    void *ctx;
    /* Applies one command entry to the state in `txn`. The effect must depend only on the state and the entry. The
     * mail body that accompanies the entry has `body_bytes` bytes, and is already stored under (pos.index, ordinal
     * 0). `result` is empty, and receives the answer for the proposer, at most REPL_RESULT_BYTES_MAX bytes.
     *
     * The entry's outcome, including a refusal, belongs in `result`. An error means that the transaction cannot
     * continue. After ERR_FULL or ERR_NOMEM, the transaction is aborted and retried. In a group of one server, the
     * entry is finally tried alone; if that fails too, the proposer gets ERR_FULL or ERR_OVERLOAD, and the entry is
     * not logged. After ERR_CORRUPT, the damaged row is repaired and the entry is retried, or this shard's replica
     * stops until it is repaired. Other shards keep running. */
    enum err (*apply)(void *ctx, struct kv_txn *txn, struct repl_position pos, struct slice data, uint32_t body_bytes,
                      struct buf *result);
    /* `committed` is called after the transaction in which the `apply` callback last ran has committed. `aborted` is
     * called if that transaction was aborted instead; its entries are then applied again later. Either may be NULL. */
    void (*committed)(void *ctx);
    void (*aborted)(void *ctx);
    /* Decides whether one piece of a large mail body may be stored. Such a body is uploaded in several entries, and
     * `index` is the index of the entry that reserved it. The callback runs in the transaction that stores the
     * piece, so that no piece is accepted after the upload has ended. `bytes` is what the piece adds to the body, or
     * 0 if the piece is a repetition or is refused anyway. If the callback returns OK, the piece is stored, so the
     * callback should account for `bytes`. ERR_FULL, ERR_NOMEM, ERR_CORRUPT and ERR_IO abort the transaction, as
     * they do from `apply`. Any other error refuses the piece, and is returned to the proposer. The decision must
     * depend only on the state and the entry. If this member is NULL, every piece is allowed. */
    enum err (*staged)(void *ctx, struct kv_txn *txn, uint64_t index, uint32_t bytes);
    /* Called when the replica has been replaced, for example by a replica copy, with the new key prefix of the
     * state. May be NULL if that cannot happen, as in a group that only ever has one server. */
    void (*moved)(void *ctx, const uint8_t prefix[5]);
    /* Returns true if the mail body that accompanies the command `data` may be stored in the short-chunk format
     * (replication/log/body.h). That is allowed only if every version of the program that may receive the body's
     * rows can read this format. The result must depend only on `data`. If this member is NULL, short chunks are
     * never used. */
    bool (*reads_short_chunks)(struct slice data);
};

/* A request to append an entry to a shard's log and apply it. The submitter owns the struct, and must keep it valid
 * until the volume calls `done` on the volume's thread. */
struct proposal {
    struct queue_node node;
    uint64_t index; /* Private to replication/: the log index of the proposal's entry. */
    /* Private to replication/: space for the log entry's encoded data, if the proposal carries one piece of a large
     * mail body. */
    uint8_t piece[20];
    uint32_t shard;
    /* True if applying the entry makes the store grow. Such a proposal is refused with ERR_FULL while the disk is
     * nearly full. */
    bool grows;
    /* True if the answer to this proposal acknowledges no mail to a client. The answer then need not wait until a
     * majority of the replicas has reported the same state checksum as the leader. */
    bool is_provisional;
    /* The command for the state machine. The bytes of `data` and `body` must stay valid until `done` is called. */
    struct slice data;
    struct slice body;
    /* If not 0, the proposal carries one piece of a large mail body that is uploaded in several entries, and this is
     * the index of the entry that reserved that body. The bytes in `body` are then stored at `staged_offset` of body
     * (staged_index, ordinal 0) by an entry of their own (deploy/docs/adr/0004), and `data` is empty. The pieces of
     * a body must be proposed in order, but a piece may be repeated. The proposal fails with ERR_INVAL if the piece
     * leaves a gap or overlaps, or if no entry has this index yet. It fails with ERR_STALE if the body is marked for
     * deletion, or with the error of repl_fsm.staged. */
    uint64_t staged_index;
    uint64_t staged_offset;
    /* If not 0, the piece of a mail body in the member `body` is compressed, and this is its uncompressed size
     * (replication/log/body.h). A version of the program that does not support compressed pieces stops the shard
     * when it meets such a piece, so the proposer must ensure that no server runs such a version. */
    uint32_t staged_raw_bytes;
    /* Called once, with the outcome. OK means that the entry is durable and applied; `result` is then the output of
     * repl_fsm.apply, and is valid only during the call. ERR_FULL, ERR_NOT_LEADER, ERR_OVERLOAD and ERR_LIMIT mean
     * that the entry was not logged. ERR_UNAVAILABLE means that the outcome is unknown, for example because
     * leadership was lost; retry with the same request id. The callback must not call the volume, except for
     * volume_leads, volume_state_prefix and volume_stats. New proposals must wait for the next volume_turn. */
    void (*done)(struct proposal *p, enum err status, struct slice result);
};

/* A bundle of messages received from one node, each preceded by its 4-byte length. It must stay valid until the
 * volume calls `release` on the volume's thread. */
struct repl_received {
    struct queue_node node;
    /* The node whose connection delivered the bundle. A message that names another sender is dropped. */
    struct node_id from;
    struct slice bytes;
    void (*release)(struct repl_received *r);
    /* Private to replication/: a reference count. It is needed because log entries that are not on disk yet point
     * into `bytes`. */
    uint32_t refs;
};
