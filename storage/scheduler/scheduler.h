/* The scheduler: hands the parcels of the shards that a node leads to the relays that ask for them, ends the leases of
 * relays that died or fell silent, and has old parcels warned of or expired (deploy/docs/QUEUE.md).
 *
 * It has no thread, clock or socket. Its host, a node or the simulator, tells it what happened and then calls
 * dispatch_run. All that it knows may be lost at any time, at the cost of a delay. One thread at a time. */
#pragma once

#include "proto/base/buf.h"
#include "proto/rpc/method.h"
#include "proto/schema/queue.pb-c.h"
#include "storage/mailbox/key.h"
#include "storage/queue/queue_event.h"

#define SCHEDULER_NEVER UINT64_MAX
#define SCHEDULER_LEASE_MS_MIN 100
#define SCHEDULER_RESULT_BYTES_MAX 512              /* scheduler_done needs no more of a result */
#define SCHEDULER_HOSTS_BYTES_MAX ((size_t)2 << 20) /* scheduler_hosts_save writes no more */

struct scheduler;

struct scheduler_time {
    uint64_t mono_ms;
    uint64_t wall_ms; /* of the clock that dates the node's entries */
};

/* An entry about no account, with a fresh request id. */
struct scheduler_proposal {
    struct shard_id shard;
    enum method method;
    struct slice op; /* packed */
    uint32_t ticket; /* for scheduler_done */
};

/* A parcel whose relays fell silent several times in a row. */
struct scheduler_suspect {
    struct shard_id shard;
    const char *id; /* of its message */
    const char *domain;
    uint32_t silent;  /* attempts */
    uint32_t wait_ms; /* until the next one */
};

/* No callback may call the scheduler. What it is given is valid until it returns. */
struct scheduler_host {
    void *ctx;
    /* The shard's state with all entries that the scheduler was told of. It stays open until dispatch_run returns, and
     * is asked for only when there is something to read. */
    enum err (*snapshot)(void *ctx, struct shard_id shard, struct store *out);
    /* Proposes on this node only. After OK the host calls scheduler_done exactly once, whoever leads by then. */
    enum err (*propose)(void *ctx, const struct scheduler_proposal *p);
    /* Ends a call of scheduler_take; result is a packed ReadQueueTakeResult. */
    void (*answer)(void *ctx, void *call, enum err status, struct slice result);
    /* These two are for the log, and may be NULL. After a failure the scheduler tries again by itself. */
    void (*suspect)(void *ctx, const struct scheduler_suspect *s);
    void (*failed)(void *ctx, struct shard_id shard, enum err why);
    /* Pairs of shard and site with due mail that are kept in memory, beside 64 for each shard. 0: 65,536. */
    uint32_t backlogs_max;
    /* Has Kubernetes asked about the pod of a silent relay. After OK the host calls scheduler_pod_known once. NULL: it
     * cannot ask. */
    enum err (*ask_pod)(void *ctx, const Pb__QueueRelayHost *pod);
};

/* n_shards: with the directory. */
MUST_CHECK enum err scheduler_new(const struct scheduler_host *host, uint32_t n_shards, struct scheduler **out);
/* Calls that still wait are answered with ERR_UNAVAILABLE. */
void scheduler_free(struct scheduler *sched);

/* --- what happens --- */

/* Shards were added: there are n_shards, with the directory. */
void scheduler_grow(struct scheduler *sched, uint32_t n_shards);
/* The term in which the node leads the shard (volume_leads); 0: it does not. Saying the same again costs nothing. */
void scheduler_lead(struct scheduler *sched, struct shard_id shard, uint64_t term);
/* A committed entry has changed the shard's queue, as apply tells it (storage/apply/fsm.h). */
void scheduler_event(struct scheduler *sched, struct shard_id shard, const struct queue_event *ev,
                     struct scheduler_time now);
/* A packed ReadQueueTake has arrived. `call`, not NULL, is answered exactly once, perhaps before this returns: with
 * ERR_INVAL for a bad request, ERR_LIMIT when there are too many relays, ERR_STALE if the relay is known to be dead. An
 * earlier call of the same relay that still waits is answered without work. */
void scheduler_take(struct scheduler *sched, void *call, struct slice request, struct scheduler_time now);
/* A proposal has ended. status: replication's or the operation's. result: the operation's result message. */
void scheduler_done(struct scheduler *sched, uint32_t ticket, enum err status, struct slice result,
                    struct scheduler_time now);
/* The answer to ask_pod. False also if there was none. */
void scheduler_pod_known(struct scheduler *sched, const Pb__QueueRelayHost *pod, bool is_dead,
                         struct scheduler_time now);
/* Runs a packed ReadQueueRelays, and appends its result to out. ERR_INVAL. */
MUST_CHECK enum err scheduler_relays(struct scheduler *sched, struct slice request, struct scheduler_time now,
                                     struct buf *out);

/* Appends what the next scheduler of this node should know of the relays' hosts. ERR_NOTFOUND: no relay has come since
 * the last call. */
MUST_CHECK enum err scheduler_hosts_save(struct scheduler *sched, struct buf *out);
/* Before the first call of a relay. ERR_INVAL: the bytes are damaged. */
MUST_CHECK enum err scheduler_hosts_load(struct scheduler *sched, struct slice saved, struct scheduler_time now);

/* Does a bounded amount of what is due. Returns the milliseconds after which it wants to run again if nothing happens,
 * or SCHEDULER_NEVER. */
uint64_t scheduler_run(struct scheduler *sched, struct scheduler_time now);
/* The node stops: from now on nothing is leased, and what no relay has got is released. True once dispatch_run has
 * proposed all of that. */
bool scheduler_drain(struct scheduler *sched);
