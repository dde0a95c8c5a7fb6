/* What arrives by RPC. Writes become proposals in the volume's inbox; reads go to the reader threads, as a rule after a
 * majority has confirmed that this node leads the shard. */
#pragma once

#include "storage/node/requests/audit.h"
#include "storage/node/requests/callers.h"
#include "storage/node/requests/linear.h"
#include "storage/node/requests/mx_mail.h"
#include "storage/node/requests/propose.h"
#include "storage/node/requests/readers.h"

/* Takes over calls that a thread of jobs/ answers. It must not block. */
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
    struct maintenance_calls relays;
    struct maintenance_calls balancer;
    uint32_t *counts; /* atomic, by shard: writes, and reads about an account */
};

struct requests_config {
    const struct cluster *cluster;
    struct writer *writer;
    struct indexer *indexer;
    struct scrub *scrub;
    struct propose_events on;
    struct maintenance_calls relays;   /* QUEUE_TAKE, which may wait for long, and QUEUE_RELAYS */
    struct maintenance_calls balancer; /* LOAD_REPORT and BALANCE */
    uint32_t readers;                  /* threads */
    bool operators;                    /* struct callers has the meaning of both */
    bool frontend_here;
    struct mx_config mx;
};

/* Starts the readers. When it fails, requests_stop and requests_close are still to be called. */
MUST_CHECK enum err requests_open(struct requests *r, const struct requests_config *cfg);
/* The RPC server's on_request; requests is a struct requests. */
void requests_take(void *requests, struct rpc_request *r);
/* No request comes any more: those that came are answered or handed on. The volume's thread still runs. */
void requests_stop(struct requests *r);
/* The volume's thread has ended, and no frame comes from other nodes. */
void requests_close(struct requests *r);
