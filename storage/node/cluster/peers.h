/* Replication between nodes: what the volume sends leaves in bundles over the peer links (deploy/docs/CLUSTER.md,
 * Links). Pings and their answers, which confirm who leads, pass by the volume (there, Reads). */
#pragma once

#include "proto/rpc/transport/address.h"
#include "storage/node/local/node_common.h"

struct node_config;
struct node_table;
struct peers;

/* What arrives, on the links' threads. */
struct peers_receiver {
    void *ctx;
    /* For the volume. The receiver releases it, before peers_free. */
    void (*message)(void *ctx, struct repl_received *r);
    /* A ping or its answer; valid during the call. */
    void (*read_frame)(void *ctx, struct node_id from, struct slice frame);
};

/* A life in four steps, because the volume sends to it and lets go of what came from it only when it is closed: made,
 * its links opened, stopped, freed. */
MUST_CHECK enum err peers_new(const struct node_common *n, struct peers **out);
/* Without cfg->peer_listen the node stays alone: there is no link, and what is sent is dropped. */
MUST_CHECK enum err peers_open(struct peers *p, const struct node_config *cfg, struct node_table *table,
                               const struct peers_receiver *to, struct buf *why);
/* Nothing arrives or leaves any more. */
void peers_stop(struct peers *p);
void peers_free(struct peers *p);

/* The volume's callbacks, on its thread; peers is a struct peers. */
void peers_send(void *peers, struct node_id to, bool bulk, struct slice message);
void peers_flush(void *peers);

/* The cluster's thread, once a second. Now and then it saves a new stamp (stamps.h) and tells the peers. */
void peers_stamp(struct peers *p, uint64_t now_ms);

/* --- any thread --- */

/* Sends a ping or its answer at once: copied or dropped, never waited for. */
void peers_send_read_frame(struct peers *p, struct node_id to, struct slice frame);
/* Takes the addresses of the node table, if that has changed. */
void peers_follow_table(struct peers *p);
/* As rpc_links_is_up, which opens the link, and rpc_links_is_down. */
bool peers_is_up(struct peers *p, struct node_id id);
bool peers_is_down(struct peers *p, struct node_id id);
/* As rpc_links_heard_ip, rpc_links_suggest_ip and rpc_links_dialed_ip. */
struct rpc_ip peers_heard_ip(struct peers *p, struct node_id id);
void peers_suggest_ip(struct peers *p, struct node_id id, const struct rpc_ip *ip);
struct rpc_ip peers_dialed_ip(struct peers *p, struct node_id id);
