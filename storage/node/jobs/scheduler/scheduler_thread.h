/* The thread that hosts the scheduler (storage/scheduler). Calls of QUEUE_TAKE wait there, not with a reader. It
 * also answers QUEUE_RELAYS. */
#pragma once

#include "storage/node/jobs/worker.h"
#include "storage/node/local/node_config.h"

struct scheduler_thread;
struct queue_event;
struct rpc_request;

/* Others reach it before its thread runs and after that has ended. */
MUST_CHECK enum err scheduler_thread_new(const struct worker *w, struct node_pods pods, struct scheduler_thread **out);
MUST_CHECK enum err scheduler_thread_start(struct scheduler_thread *t);
/* No call comes any more, and the volume's thread still runs. Releases the leases that no relay has got. */
void scheduler_thread_stop(struct scheduler_thread *t);
/* The volume's thread has ended. */
void scheduler_thread_free(struct scheduler_thread *t);

/* Takes the request over. Any thread. */
void scheduler_thread_take(struct scheduler_thread *t, struct rpc_request *r);
/* The volume's thread tells the events of a turn, and then that the turn has ended. */
void scheduler_thread_events(struct scheduler_thread *t, struct shard_id shard, const struct queue_event *events,
                             size_t n);
void scheduler_thread_turned(struct scheduler_thread *t);
