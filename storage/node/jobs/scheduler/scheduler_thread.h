/* This module runs the scheduler of the outgoing mail queue (storage/scheduler) on its own thread. Relays'
 * QUEUE_TAKE requests wait here for mail to send, so they occupy no reader thread. The thread also answers
 * QUEUE_RELAYS.
 *
 * Guarantees: Mail is scheduled only from the shards that this node leads. None is scheduled during a restore, in a
 * failover drill, or in a test copy of a cluster.
 *
 * Threads: Only the pb-scheduler thread uses the scheduler. Other threads pass requests and events to it through
 * queues, and do not wait.
 *
 * Failures: If queue events are lost for lack of memory, the scheduler rereads its shards as a new leader does. A
 * failed read or write of a shard's queue is logged and retried. Requests that are still queued at shutdown fail
 * with ERR_UNAVAILABLE. */
#pragma once

#include "storage/node/jobs/worker.h"
#include "storage/node/local/node_config.h"

struct scheduler_thread;
struct queue_event;
struct rpc_request;

/* Creates the scheduler of the outgoing mail queue without starting its thread. Starting is a separate step, because
 * other threads can pass requests and events to the scheduler before its thread runs and after that thread has
 * ended. */
MUST_CHECK enum err scheduler_thread_new(const struct worker *w, struct node_pods pods, struct scheduler_thread **out);
MUST_CHECK enum err scheduler_thread_start(struct scheduler_thread *t);
/* Stops the scheduler thread. The thread first spends up to a second releasing queued mail that it has leased
 * (reserved for sending) but not yet handed to a relay. No more requests may arrive, and the writer thread must
 * still be running. */
void scheduler_thread_stop(struct scheduler_thread *t);
/* Frees `t`, which may be NULL. The writer thread must have ended, and scheduler_thread_stop must have been called. */
void scheduler_thread_free(struct scheduler_thread *t);

/* Takes ownership of a QUEUE_TAKE or QUEUE_RELAYS request, and queues it for the scheduler thread. Any thread may
 * call it. */
void scheduler_thread_take(struct scheduler_thread *t, struct rpc_request *r);
/* Copies the changes that committed entries have made to a shard's outgoing mail queue, and passes them to the
 * scheduler thread. The writer thread calls it after volume_turn. */
void scheduler_thread_events(struct scheduler_thread *t, struct shard_id shard, const struct queue_event *events,
                             size_t n);
/* Wakes the scheduler thread if the last call to volume_turn changed an outgoing mail queue or completed any of the
 * scheduler's proposals. The writer thread calls it after scheduler_thread_events. */
void scheduler_thread_turned(struct scheduler_thread *t);
