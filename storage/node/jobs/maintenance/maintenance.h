/* This module runs the maintenance thread, which delivers handoffs. Once per second it also updates node.id, this
 * node's row of the node table, the cluster's feature level and the marks on dead nodes.
 *
 * A message with recipients in several shards is committed once, in the first shard, together with one handoff row
 * for each other shard (ARCHITECTURE, section 6.6). This thread delivers each handoff to its target shard, and then
 * removes the row with another entry.
 *
 * Guarantees: A handoff's row is removed only after the target has accepted or permanently refused it. Its request
 * id is derived from the source shard, the log index and the handoff's slot in that entry, so a retry is idempotent,
 * even after a crash.
 *
 * Threads: The pb-maintenance thread blocks on its proposals. Any thread may announce handoffs or hand over a reply
 * without waiting for it.
 *
 * Failures: A handoff that cannot be delivered is retried, normally once per second. All work is found in the stored
 * state, so a restarted node or a new leader resumes it. */
#pragma once

#include "storage/node/jobs/worker.h"
#include "storage/node/local/node_dir.h"

struct maintenance;
struct own_location;

struct maintenance_config {
    struct worker worker;
    struct node_identity identity; /* The node's identity, as stored in node.id. */
    /* How long a node may be unreachable before its replicas are replaced. 0 disables replacement. */
    uint64_t replace_after_ms;
    uint32_t first_replicas; /* Number of replicas per shard in a new cluster. 0 selects the default. */
    /* The node's three configured addresses. The strings must outlive the thread. */
    char *peer_address;
    char *rpc_address;
    char *events_address;
    struct own_location *location; /* The node's zone and host. The object must outlive the thread. */
};

/* Creates the component without starting the maintenance thread. Creating, starting, stopping and freeing are
 * separate steps, because the writer thread can call into the component for as long as it runs. */
MUST_CHECK enum err maintenance_new(const struct maintenance_config *cfg, struct maintenance **out);
/* Starts the maintenance thread. It first blocks for up to 2 s in identity_save_first. The writer thread must be
 * running. */
MUST_CHECK enum err maintenance_start(struct maintenance *c);
/* Stops the thread after its current step, and sends every reply that is waiting for handoffs. Later replies are
 * sent immediately. The writer thread must still be running. */
void maintenance_stop(struct maintenance *c);
void maintenance_free(struct maintenance *c);

/* Takes ownership of the request of a committed delivery that created handoffs, and copies `result`. The reply is
 * sent after the first attempt to deliver the handoffs, or after HANDOFF_REPLY_MS at the latest. Any thread may call
 * it. */
void maintenance_reply_after_handoffs(struct maintenance *c, struct rpc_request *r, struct slice result);

/* Wakes the maintenance thread to look for undelivered handoffs in `shard`. Any thread may call it. */
void maintenance_scan_handoffs(struct maintenance *c, struct shard_id shard);
