/* This module makes reads linearizable (replication/reads/reads.h). A read request waits here until this node is
 * confirmed to be the leader of its shard, and is then passed to the reader threads. If this node is alone in the
 * shard's Raft group, the request is passed on at once.
 *
 * Guarantees: A read that passes through linear_submit sees every write that was acknowledged before it arrived. At
 * most 8,192 requests wait at a time.
 *
 * Threads: Any thread may submit requests and frames, and no function waits for another node. The writer thread
 * calls linear_tick.
 *
 * Failures: If this node is not the leader, the request is forwarded or refused with ERR_NOT_LEADER. If too many
 * requests are waiting, it is refused with ERR_OVERLOAD. If its deadline passes or the node stops, it fails with
 * ERR_UNAVAILABLE. The module sends these replies itself. */
#pragma once

#include "proto/rpc/server.h"
#include "storage/node/cluster/cluster.h"

struct linear;
struct readers;

MUST_CHECK enum err linear_new(const struct cluster *c, struct readers *readers, struct linear **out);
/* Fails all waiting requests with ERR_UNAVAILABLE, as well as any later request that would have to wait. `l` may be
 * NULL. */
void linear_stop(struct linear *l);
void linear_free(struct linear *l);
/* Takes ownership of a request, and passes it to the reader threads once this node's leadership is confirmed. If
 * another node leads the shard, the request is forwarded, or refused with that leader as the hint. */
void linear_submit(struct linear *l, struct rpc_request *r);
/* Passes a write request to the reader threads for its preliminary check without confirming leadership. Use it only
 * if apply repeats that check (propose_is_checked_again). Leadership is confirmed only if the check would answer the
 * request instead of proposing it. */
void linear_submit_unconfirmed(struct linear *l, struct rpc_request *r);
/* Processes a leadership ping, or the reply to one, from the node `from`. */
void linear_frame(struct linear *l, struct node_id from, struct slice frame);
/* Continues the reads that were waiting for entries to be applied or for a timer. The writer thread calls it after
 * each volume_turn. Returns the number of milliseconds until it should be called again. */
uint64_t linear_tick(struct linear *l, uint64_t now_ms);
/* Returns the number of reads that are waiting for leadership to be confirmed. */
uint32_t linear_waiting(const struct linear *l);
