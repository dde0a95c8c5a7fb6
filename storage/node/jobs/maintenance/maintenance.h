/* This module runs the maintenance thread, which delivers handoffs (mail that one shard has accepted and must pass
 * to another). Once per second it also updates the file `node.id`, this node's row of the node table and the
 * cluster's feature level, and marks nodes that have been unreachable for too long.
 *
 * A message with recipients in several shards is committed once, in the first shard, together with one handoff row
 * for each other shard (ARCHITECTURE, section 6.6). This thread delivers each handoff to its target shard, and then
 * removes the row with another log entry.
 *
 * Guarantees: A handoff's row is removed only after the target has accepted or permanently refused it. Its request
 * id is derived from the source shard, the log index and the handoff's slot in that entry, so a retry is idempotent,
 * even after a crash.
 *
 * Threads: The pb-maintenance thread blocks on its proposals. Any thread may announce handoffs or hand over a reply
 * without waiting for the maintenance thread.
 *
 * Failures: A handoff that cannot be delivered is retried, normally once per second. All pending work is recorded in
 * the shards, so a restarted node or a new leader resumes it. */
#pragma once

#include "storage/node/jobs/worker.h"
#include "storage/node/local/node_dir.h"

struct maintenance;
struct own_location;

struct maintenance_config {
    struct worker worker;
    struct node_identity identity; /* The node's identity, as stored in the file `node.id`. */
    /* How long a node may be unreachable before its replicas are replaced. 0 disables replacement. */
    uint64_t replace_after_ms;
    uint32_t first_replicas; /* Number of replicas per shard in a new cluster. 0 selects the default. */
    /* The node's configured addresses for replication, RPC and change notifications. The strings must outlive the
     * maintenance thread. */
    char *peer_address;
    char *rpc_address;
    char *events_address;
    struct own_location *location; /* The node's zone and host. The object must outlive the thread. */
};

/* Creates the maintenance component without starting its thread. Creating, starting, stopping and freeing are
 * separate steps, because the writer thread can call into this component until the writer thread has ended. */
MUST_CHECK enum err maintenance_new(const struct maintenance_config *cfg, struct maintenance **out);
/* Starts the maintenance thread. It first blocks for up to 2 s in identity_save_first. The writer thread must be
 * running. */
MUST_CHECK enum err maintenance_start(struct maintenance *c);
/* Stops the maintenance thread after its current step, and sends every RPC reply that was delayed until its mail had
 * been passed to other shards. Later replies are sent immediately. The writer thread must still be running. */
void maintenance_stop(struct maintenance *c);
void maintenance_free(struct maintenance *c);

/* Delays the reply to `r`, a committed delivery request whose mail must still be passed to other shards. Takes
 * ownership of `r`, and copies `result`. The reply is sent after the first attempt to pass the mail on, or after
 * HANDOFF_REPLY_MS at the latest. Any thread may call it. */
void maintenance_reply_after_handoffs(struct maintenance *c, struct rpc_request *r, struct slice result);

/* Wakes the maintenance thread to look for handoffs (mail that was accepted but not yet delivered) in `shard`. Any
 * thread may call it. */
void maintenance_scan_handoffs(struct maintenance *c, struct shard_id shard);
