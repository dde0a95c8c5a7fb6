#include "deploy/program/join/cluster_wait.h"

#include <stdio.h>
#include <string.h>

#include "deploy/admin/survey/direct_call.h"
#include "deploy/config/server_config.h"
#include "deploy/program/join/calls.h"
#include "deploy/program/service/notify.h"
#include "deploy/program/service/signals.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"

#define POLL_MS 500

struct claimant {
    const struct config *cfg;
    const struct rpc_tls *tls;
    struct cluster_addresses self;
    struct u128 token;
    enum err said; /* the last refusal that was logged */
};

/* --- the claim --- */

static enum err claim_at(const struct claimant *j, struct rpc_client *seed, struct node_identity *out)
{
    TRY(join_cluster_of(seed, out));
    return join_claim(seed, &j->self, &j->token, out);
}

static enum err try_seed(const struct claimant *j, const char *seed, struct node_identity *out)
{
    struct rpc_client *client;
    TRY(direct_call_open(seed, j->tls, false, &client));
    enum err e = claim_at(j, client, out);
    rpc_client_close(client);
    return e;
}

/* The cluster's own answer, which every seed would give. */
static bool is_verdict(enum err e)
{
    return e == ERR_NOTFOUND || e == ERR_UNSUPPORTED || e == ERR_EXISTS || e == ERR_PERM;
}

static void say_refusal(struct claimant *j, const char *seed, enum err e)
{
    if (e == j->said) {
        return;
    }
    j->said = e;
    if (e == ERR_NOTFOUND) {
        log_info("cluster.wait",
                 "the cluster does not know this peer address yet; run `pillarbox ctl node add` on the cluster to "
                 "admit this node",
                 LOG_STR("peer", j->self.peer), LOG_STR("seed", seed));
    } else if (e == ERR_UNSUPPORTED) {
        log_warn(
            "cluster.wait",
            "the cluster uses features that this program does not support; upgrade this node to the cluster's version",
            LOG_U64("knows", LEVEL_NOW), LOG_STR("seed", seed));
    } else if (e == ERR_EXISTS) {
        log_warn("cluster.wait",
                 "this node cannot join, because a cluster member with another data directory has this peer address; "
                 "if that data directory is lost, run `pillarbox ctl node add --replace`",
                 LOG_STR("peer", j->self.peer), LOG_STR("seed", seed));
    } else if (e == ERR_PERM) {
        log_warn("cluster.wait",
                 "the cluster refuses this node: cluster.certificate must be a node's certificate, not a frontend's",
                 LOG_STR("seed", seed));
    } else {
        log_info("cluster.wait", "no node in cluster.seeds has accepted this node yet; retrying", LOG_STR("seed", seed),
                 LOG_ERR(e));
    }
}

enum err cluster_adopt(const struct config *c, const struct node_identity *id, struct buf *why)
{
    struct cluster_addresses self;
    char hex[33];
    TRY(cluster_addresses(c, &self));
    TRY(node_dir_adopt(c->data_dir, id, why));
    u128_hex(&id->cluster, hex);
    log_info("cluster.joined", "this node has joined the cluster", LOG_STR("cluster", hex), LOG_U64("node", id->node.v),
             LOG_STR("peer", self.peer));
    return OK;
}

/* Asks each seed, and tells of one refusal only. OK without an identity: the
 * cluster does not take this node yet. */
static enum err try_seeds(struct claimant *j, struct buf *why)
{
    char list[1024];
    char *save = NULL;
    const char *refuser = j->cfg->cluster_seeds;
    enum err refusal = ERR_UNAVAILABLE;
    snprintf(list, sizeof(list), "%s", j->cfg->cluster_seeds);
    for (const char *seed = strtok_r(list, ", ", &save); seed != NULL; seed = strtok_r(NULL, ", ", &save)) {
        struct node_identity id;
        enum err e = try_seed(j, seed, &id);
        if (e == OK) {
            return cluster_adopt(j->cfg, &id, why);
        }
        if (signals_stop_wait(0)) {
            return ERR_SHUTDOWN;
        }
        if (is_verdict(e) && !is_verdict(refusal)) {
            refusal = e;
            refuser = seed;
        }
    }
    say_refusal(j, refuser, refusal);
    return OK;
}

/* --- waiting --- */

static bool has_identity(const char *data_dir)
{
    struct node_identity id;
    SCOPED_BUF(quiet, 1024);
    enum err e = node_dir_read(data_dir, &id, &quiet);
    return e != ERR_NOTFOUND; /* if node.id cannot be read, node_start reports it */
}

bool cluster_is_new(const struct config *c)
{
    return !has_identity(c->data_dir);
}

bool cluster_must_wait(const struct config *c)
{
    return strcmp(c->cluster_start, "wait") == 0 && cluster_is_new(c);
}

static enum err claimant_init(struct claimant *j, const struct config *c, struct buf *why)
{
    enum err e = cluster_addresses(c, &j->self);
    if (e != OK) {
        return EXPLAIN(why, e,
                       "an address of this node is too long: cluster.peer_address, cluster.rpc_address and "
                       "cluster.events_address (or, where one is empty, cluster.peer_listen, storage.listen and "
                       "storage.publish) must each be shorter than %d bytes",
                       CLUSTER_ADDRESS_BYTES_MAX);
    }
    if (c->cluster_seeds[0] != '\0' && j->self.peer[0] == '\0') {
        return EXPLAIN(why, ERR_INVAL,
                       "cluster.seeds needs cluster.peer_listen, because the peer address identifies this node");
    }
    if (c->cluster_seeds[0] == '\0') {
        return OK;
    }
    TRY(node_dir_claim_token(c->data_dir, &j->token, why));
    server_config_note(c); /* `ctl cluster init` finds the seeds there */
    return OK;
}

static enum err wait_identity(struct claimant *j, struct buf *why)
{
    const struct config *c = j->cfg;
    while (!has_identity(c->data_dir)) {
        if (c->cluster_seeds[0] != '\0') {
            TRY(try_seeds(j, why));
        }
        if (!has_identity(c->data_dir) && signals_stop_wait(POLL_MS)) {
            return ERR_SHUTDOWN;
        }
    }
    return OK;
}

enum err cluster_wait(const struct config *c, const struct rpc_tls *tls, struct buf *why)
{
    struct claimant j = {.cfg = c, .tls = tls, .said = OK};
    TRY(claimant_init(&j, c, why));
    const char *waits = "waiting for `pillarbox ctl cluster init` to be run on this node";
    if (c->cluster_seeds[0] != '\0') {
        waits = "waiting for `pillarbox ctl node add` to be run on the cluster that cluster.seeds names";
    }
    notify_status(waits, slice_str(""));
    log_info("cluster.wait", waits, LOG_STR("data_dir", c->data_dir), LOG_STR("peer", j.self.peer),
             LOG_STR("seeds", c->cluster_seeds));
    return wait_identity(&j, why);
}
