/* A storage node with its jobs, for the roles storage and all. */
#pragma once

#include "deploy/program/certificates/cluster_certificates.h"

#define INPROC_RPC_URL "inproc://pillarbox-rpc"
#define INPROC_PUB_URL "inproc://pillarbox-events"

struct node;

struct storage {
    struct node *node; /* atomic; NULL before it serves */
    struct cluster_certificates certificates;
    const struct rpc_tls *rpc_tls, *peer_tls; /* those of the certificates; NULL: plain */
    struct node_archive *archive;             /* NULL: it is off */
    struct transfer_service *transfers;
    struct scale_watch *scale_watch;
    struct proof_watch *proof_watch;
    struct zone_watch *zone_watch;
};

/* Opens the cluster's certificates; call this first. The caller has zeroed s, and calls storage_stop in any case. */
MUST_CHECK enum err storage_tls(const struct config *c, struct storage *s, struct buf *why);
/* in_process: serve RPC over inproc as well. Waits while the disk is too full. ERR_SHUTDOWN: a signal came
 * meanwhile. */
MUST_CHECK enum err storage_start(const struct config *c, bool in_process, struct storage *s, struct buf *why);
void storage_stop(struct storage *s);
