/* Does what the scheduler's knowledge of relays' hosts needs, and its own thread must not wait for: it writes
 * `node.relays`, and asks about pods. The scheduler's thread calls all functions but the last two. */
#pragma once

#include "proto/base/job.h"
#include "proto/base/queue.h"
#include "storage/node/local/node_config.h"
#include "storage/scheduler/scheduler.h"

struct relay_hosts_thread {
    const char *data_dir; /* outlives it */
    struct node_pods pods;
    struct job job;
    struct queue lists; /* to be written */
    struct queue questions, answers;
};

/* Gives the scheduler what the file has. A file that is missing or damaged is begun anew. */
void relay_hosts_thread_load(const struct relay_hosts_thread *t, struct scheduler *sched, struct scheduler_time now);
/* Has the file written, if the scheduler has learnt of further relays. */
void relay_hosts_thread_save(struct relay_hosts_thread *t, struct scheduler *sched);
/* As scheduler_host.ask_pod. ERR_NOMEM. */
MUST_CHECK enum err relay_hosts_thread_ask(struct relay_hosts_thread *t, const Pb__QueueRelayHost *pod);
/* Gives the scheduler the answers that have come. */
void relay_hosts_thread_answer(struct relay_hosts_thread *t, struct scheduler *sched, struct scheduler_time now);

/* It begins zeroed, but for its first two fields. */
MUST_CHECK enum err relay_hosts_thread_start(struct relay_hosts_thread *t);
/* The scheduler's thread has ended. The last list is written first. */
void relay_hosts_thread_stop(struct relay_hosts_thread *t);
