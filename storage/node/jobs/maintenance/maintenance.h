/* The maintenance thread delivers handoffs. Once a second it also maintains the node's own state and its view of the
 * other nodes. It writes by making proposals.
 *
 * Handoffs (ARCHITECTURE, section 6.6): a message for recipients in several shards is committed once, in the first
 * shard, with one handoff row for each other shard. They are delivered with request ids derived from (shard, index,
 * target), so that a retry is idempotent, also after a crash; then each row is removed by an entry. All work is found
 * in the state, so a restart resumes it. */
#pragma once

#include "storage/node/jobs/worker.h"
#include "storage/node/local/node_dir.h"

struct maintenance;
struct own_location;

struct maintenance_config {
    struct worker worker;
    struct node_identity identity; /* as it is in node.id */
    uint64_t replace_after_ms;     /* struct node_config has the meaning */
    uint32_t first_replicas;       /* likewise */
    /* Of the configuration, outlive the thread. */
    char *peer_address;
    char *rpc_address;
    char *events_address;
    struct own_location *location; /* outlives it too */
};

/* A life in four steps, because deliveries reach it from before the volume's thread starts until after that has ended:
 * made, its thread started, stopped, freed. */
MUST_CHECK enum err maintenance_new(const struct maintenance_config *cfg, struct maintenance **out);
/* The volume's thread runs. Blocks as identity_save_first. */
MUST_CHECK enum err maintenance_start(struct maintenance *c);
/* Finishes the step in hand; answers every waiting delivery, and later ones at once. The volume's thread must still
 * run. */
void maintenance_stop(struct maintenance *c);
void maintenance_free(struct maintenance *c);

/* A delivery with handoffs was committed in a shard: its reply goes out when they are delivered, or after
 * HANDOFF_REPLY_MS. Takes the request over; result is copied. Any thread. */
void maintenance_reply_after_handoffs(struct maintenance *c, struct rpc_request *r, struct slice result);

/* Handoffs may wait in this shard. Any thread. */
void maintenance_scan_handoffs(struct maintenance *c, struct shard_id shard);
