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
/* Fails all reads that are waiting for leadership to be confirmed with ERR_UNAVAILABLE, as well as any later read
 * that would have to wait. `l` may be NULL. */
void linear_stop(struct linear *l);
void linear_free(struct linear *l);
/* Takes ownership of a request, and passes it to the reader threads once this node has confirmed that it still leads
 * the shard. If another node leads the shard, the request is forwarded, or refused with an error that names that
 * leader. */
void linear_submit(struct linear *l, struct rpc_request *r);
/* Passes a write request to the reader threads, which check it against a snapshot before it is proposed. Unlike
 * linear_submit, it does not first confirm that this node is still the leader. Use it only if the check is repeated
 * when the log entry is applied (propose_is_checked_again). If the check would answer the request from the snapshot
 * instead of proposing it, leadership is confirmed before that answer is sent. */
void linear_submit_unconfirmed(struct linear *l, struct rpc_request *r);
/* Processes a frame from the node `from` that is either a ping with which a leader confirms its leadership for
 * reads, or the reply to such a ping. */
void linear_frame(struct linear *l, struct node_id from, struct slice frame);
/* Continues the reads that were waiting for entries to be applied or for a timer. The writer thread calls it after
 * each volume_turn. Returns the number of milliseconds until it should be called again. */
uint64_t linear_tick(struct linear *l, uint64_t now_ms);
/* Returns the number of reads that are waiting for this node to confirm that it is still the leader. */
uint32_t linear_waiting(const struct linear *l);
