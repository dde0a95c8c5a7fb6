/* The thread that hosts the dispatcher (storage/dispatch). Calls of QUEUE_TAKE wait there, not with a reader. */
#ifndef STORAGE_NODE_CHORES_DISPATCHER_H
#define STORAGE_NODE_CHORES_DISPATCHER_H

#include "storage/node/chores/worker.h"

#ifdef __cplusplus
extern "C" {
#endif

struct dispatcher;
struct queue_event;
struct rpc_request;

/* Others reach it before its thread runs and after that has ended. */
MUST_CHECK enum err dispatcher_new(const struct worker *w, struct dispatcher **out);
MUST_CHECK enum err dispatcher_start(struct dispatcher *d);
/* No call comes any more, and the volume's thread still runs. Releases the leases that no relay has got. */
void dispatcher_stop(struct dispatcher *d);
/* The volume's thread has ended. */
void dispatcher_free(struct dispatcher *d);

/* Takes the request over. Any thread. */
void dispatcher_take(struct dispatcher *d, struct rpc_request *r);
/* The volume's thread tells the events of a turn, and then that the turn has ended. */
void dispatcher_events(struct dispatcher *d, struct shard_id shard, const struct queue_event *events, size_t n);
void dispatcher_turned(struct dispatcher *d);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_CHORES_DISPATCHER_H */
