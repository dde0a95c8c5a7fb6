/* This module turns write requests, and the node's own writes, into Raft log entries. An entry consists of a header
 * and the request's unchanged bytes. The header records the time, random bits, the feature level and whether
 * expunged messages are kept, so that every replica applies the entry in the same way. Most requests are validated
 * only when they are applied, and the result is recorded with the entry's request id.
 *
 * Guarantees: A successful reply is sent only after the entry is durable and applied. The reply to a delivery with
 * handoffs (copies for other shards) also waits for their first delivery attempt, for at most 2 s. An operation that
 * needs a higher feature level than the cluster's is not proposed.
 *
 * Threads: Any thread may propose without blocking. Replies and callbacks for committed entries run on the writer
 * thread.
 *
 * Failures: If this node is not the leader, a request is forwarded or refused with ERR_NOT_LEADER. After
 * ERR_UNAVAILABLE the outcome may be unknown, and the client must retry with the same request id. A request whose
 * issue time is too far from the leader's clock fails with ERR_EXPIRED, and must not be retried. */
#pragma once

#include "proto/rpc/method.h"
#include "proto/rpc/server.h"
#include "storage/node/cluster/cluster.h"
#include "storage/node/requests/callers.h"
#include "storage/node/writer/writer.h"

struct proposer;

/* Callbacks that report work which a committed entry has created for other shards: handoffs (mail to deliver there)
 * and copies between accounts. They run on the writer thread. */
struct propose_events {
    void *ctx;
    /* Called when `shard` has accepted new mail that it must pass to other shards. */
    void (*handoffs_made)(void *ctx, struct shard_id shard);
    /* Called for a request whose mail must still be passed to other shards, and which should be answered only after
     * that. The callee takes ownership of `r`, and must copy `result`. */
    void (*reply_after_handoffs)(void *ctx, struct rpc_request *r, struct slice result);
    /* Called when a COPY or MOVE from one account to another has been started. */
    void (*cross_copy_started)(void *ctx);
};

MUST_CHECK enum err proposer_new(const struct cluster *c, struct writer *w, struct callers *callers,
                                 const struct propose_events *on, struct proposer **out);
/* Frees `p`. The writer thread must have ended. */
void proposer_free(struct proposer *p);

/* --- Proposing RPC requests --- */

/* Takes ownership of a write request, and proposes it. The request is answered when its entry has been applied, or
 * at once if it is refused. Any thread may call it. */
void propose_request(struct proposer *p, struct rpc_request *r);
/* Returns whether `r` is a SEND request with which a relay also marks items of the outgoing mail queue as done. Such
 * an item is either a request to write a DSN or mail for a local user. */
bool propose_settles_parcels(const struct rpc_request *r);
/* Returns whether the request must be checked against a snapshot before it is proposed (propose_checked). That
 * applies to requests that upload a mail body in chunks, and to credential changes by frontends. */
bool propose_needs_check(const struct proposer *p, const struct rpc_request *r);
/* Returns whether the check that is made before the request is proposed is repeated when its log entry is applied.
 * If so, a request that passes the check can be proposed without first confirming that this node is still the
 * leader. */
bool propose_is_checked_again(const struct proposer *p, const struct rpc_request *r);
/* A callback that is stored in rpc_request.user while a write request is checked against a snapshot, if this node
 * has not confirmed that it is still the leader. Such a snapshot may be out of date. So instead of answering the
 * request from the snapshot, propose_checked calls the `confirm` function, which confirms leadership first. */
struct propose_unconfirmed {
    void (*confirm)(struct propose_unconfirmed *u, struct rpc_request *r);
};
/* Checks the request against the snapshot `t`, and then proposes it as propose_request does. If the check fails or
 * the request was already applied, answers it instead. A reader thread calls it. */
void propose_checked(struct proposer *p, struct rpc_request *r, struct kv_txn *t);
/* Returns the shard to which the request's account has moved, so that an ERR_MOVED reply can name it. Returns 0 if
 * that shard is unknown. */
uint64_t propose_moved_to(const struct node_common *n, const struct rpc_request *r, struct kv_txn *t);

/* --- Proposing the node's own writes --- */

struct proposal_spec {
    struct shard_id shard;
    struct account_id account;
    enum method method;
    /* The id by which retries are recognized. If it is NULL, a random id is generated. */
    const struct u128 *request_id;
    struct slice op;
    struct slice body; /* The mail body. It must stay valid until `done` is called. */
    /* If this is not 0, the write uploads one chunk of a large mail body, and this index identifies the upload. The
     * `body` field then holds the chunk, and the `op` field is empty. */
    uint64_t staged_index;
    uint64_t staged_offset;
    /* If this is not 0, the uploaded chunk in `body` is compressed, and this is its uncompressed size. */
    uint32_t staged_raw_bytes;
    /* True if the write raises the cluster's feature level to one that all nodes support. The usual check that the
     * cluster's current level allows the operation is then skipped. */
    bool raises_level;
    uint32_t remote_ms; /* How long to wait if another node leads the shard. 0 selects 10 s. */
    /* Called on the writer thread with the operation's status and encoded result. */
    void (*done)(void *user, enum err status, struct slice result);
    void *user;
};
/* Proposes a write to a shard that this node leads. spec->done is called later only if this returns OK. Returns
 * ERR_UNSUPPORTED if the cluster's feature level is too low for the operation, and ERR_NOMEM if memory is exhausted.
 * Returns ERR_UNAVAILABLE while the node's wall clock may be far ahead. It also does so while the node runs on a
 * copied data directory and the accounts' UIDs have not yet been advanced to prevent their reuse. Any thread may
 * call it. */
MUST_CHECK enum err propose_own(struct proposer *p, const struct proposal_spec *spec);
