/* Write requests become entries: header with time, random bits and whether it keeps what it expunges, then the
 * request's own bytes. So do the writes of the node itself. Nothing is decoded here but what fills staged bodies: apply
 * decodes once and decides, and its answer is on record. */
#pragma once

#include "proto/rpc/method.h"
#include "proto/rpc/server.h"
#include "storage/node/cluster/cluster.h"
#include "storage/node/requests/callers.h"
#include "storage/node/writer/writer.h"

struct proposer;

/* What a committed entry owes to other shards: handoffs and cross copies. On the volume's thread. */
struct propose_events {
    void *ctx;
    /* The shard has new ones. */
    void (*handoffs_made)(void *ctx, struct shard_id shard);
    /* The same, and the request should be answered once they are delivered. Takes the request over; result is copied.
     */
    void (*reply_after_handoffs)(void *ctx, struct rpc_request *r, struct slice result);
    void (*cross_copy_started)(void *ctx);
};

MUST_CHECK enum err proposer_new(const struct cluster *c, struct writer *w, struct callers *callers,
                                 const struct propose_events *on, struct proposer **out);
/* The volume's thread has ended. */
void proposer_free(struct proposer *p);

/* --- requests --- */

/* Answers the request by itself when it is refused. Any thread. */
void propose_request(struct proposer *p, struct rpc_request *r);
/* Whether it is a SEND by which a relay completes notices, or mail for one of our users. */
bool propose_settles_parcels(const struct rpc_request *r);
/* Requests that fill staged bodies, and credentials from frontends, want a look at the state first. */
bool propose_needs_check(const struct proposer *p, const struct rpc_request *r);
/* Whether apply takes that look again. A request that passes it then needs no proof that this node still leads. */
bool propose_is_checked_again(const struct proposer *p, const struct rpc_request *r);
/* The `user` of such a request while there is no proof. It gets the request in place of any answer from the snapshot,
 * which may be out of date. */
struct propose_unconfirmed {
    void (*confirm)(struct propose_unconfirmed *u, struct rpc_request *r);
};
/* As propose_request, after that look. On a reader thread. */
void propose_checked(struct proposer *p, struct rpc_request *r, struct kv_txn *t);
/* Where the account of a request refused with ERR_MOVED lives, for the reply's head; 0: not known. */
uint64_t propose_moved_to(const struct node_common *n, const struct rpc_request *r, struct kv_txn *t);

/* --- the node's own writes --- */

struct proposal_spec {
    struct shard_id shard;
    struct account_id account;
    enum method method;
    const struct u128 *request_id; /* NULL = fresh */
    struct slice op;
    struct slice body;     /* must stay until done */
    uint64_t staged_index; /* != 0: `body` is a chunk of it, and there is no op */
    uint64_t staged_offset;
    uint32_t staged_raw_bytes; /* != 0: the chunk is a blob of so many octets */
    bool raises_level;         /* of the cluster: all nodes were asked */
    uint32_t remote_ms;        /* how long another node is waited for; 0: 10 s */
    /* On the volume's thread, with the operation's status and result bytes. */
    void (*done)(void *user, enum err status, struct slice result);
    void *user;
};
/* To a shard that this node leads. Any thread. ERR_UNSUPPORTED: some node of the cluster does not know the operation.
 * ERR_NOMEM. */
MUST_CHECK enum err propose_own(struct proposer *p, const struct proposal_spec *spec);
