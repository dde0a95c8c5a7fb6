/* This module admits and dispatches the RPC requests that a storage node receives. Writes become Raft proposals
 * (propose.h). Reads go to the reader threads (readers.h), normally after this node has been confirmed as the
 * shard's leader (linear.h). The requests of busy accounts may have to wait first (pacer.h).
 *
 * Guarantees: A request is dispatched only after its method, shard number, encoding and caller's rights have been
 * checked.
 *
 * Threads: requests_take runs on the RPC server's threads, or on the caller's thread for a request from within the
 * process. It does not wait for the request to be executed.
 *
 * Failures: A request that is not admitted is answered at once with the error. A shard that this node does not know
 * yields ERR_NOT_LEADER in a cluster, because it may have been added recently and clients would take ERR_NOTFOUND to
 * mean that the account does not exist. */
#pragma once

#include "storage/node/requests/audit.h"
#include "storage/node/requests/callers.h"
#include "storage/node/requests/linear.h"
#include "storage/node/requests/mx_mail.h"
#include "storage/node/requests/pacer.h"
#include "storage/node/requests/propose.h"
#include "storage/node/requests/readers.h"

/* A callback that takes ownership of a request which a background thread in jobs/ will answer. It must not block. */
struct maintenance_calls {
    void *ctx;
    void (*take)(void *ctx, struct rpc_request *r);
};

struct requests {
    const struct node_common *node;
    struct node_table *table;
    struct callers callers;
    struct audit *audit;
    struct proposer *proposer;
    struct readers *readers;
    struct linear *linear;
    struct mx_mail *mx_mail;
    struct pacer *pacer;
    struct maintenance_calls relays;
    struct maintenance_calls balancer;
    struct maintenance_calls transfers;
    const struct cluster *cluster;
    uint32_t *counts; /* Number of writes and account reads received, indexed by shard. Accessed atomically. */
};

struct requests_config {
    const struct cluster *cluster;
    struct writer *writer;
    struct indexer *indexer;
    struct scrub *scrub;
    struct propose_events on;
    /* Receives QUEUE_TAKE requests, which may wait for a long time, and QUEUE_RELAYS requests. */
    struct maintenance_calls relays;
    struct maintenance_calls balancer;  /* Receives LOAD_REPORT and BALANCE requests. */
    struct maintenance_calls transfers; /* Receives BACKUP_TRANSFER requests, unless its `take` is NULL. */
    uint32_t readers;                   /* Number of reader threads. */
    struct busy_limits busy;
    bool frontend_here; /* As in struct callers. */
    struct mx_config mx;
};

/* Creates the components that handle requests, and starts the reader threads. Even if it fails, the caller must call
 * requests_stop and requests_close. */
MUST_CHECK enum err requests_open(struct requests *r, const struct requests_config *cfg);
/* Takes ownership of an incoming request, and dispatches or refuses it. This is the RPC server's on_request
 * callback, and `requests` points to a struct requests. */
void requests_take(void *requests, struct rpc_request *r);
/* Answers or proposes all requests that are still queued, and stops the reader threads. No new requests may arrive,
 * and the writer thread must still be running. */
void requests_stop(struct requests *r);
/* Frees the request-handling components that requests_stop has left. The writer thread must have ended, and no more
 * frames may arrive from other nodes. */
void requests_close(struct requests *r);
