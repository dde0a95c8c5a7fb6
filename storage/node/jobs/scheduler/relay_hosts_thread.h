/* This module runs a helper thread for the slow work that the queue scheduler needs to track the hosts of its
 * relays. The thread writes the list of known relays to the file `node.relays`, and asks Kubernetes whether a
 * relay's pod is dead.
 *
 * Guarantees: The file is replaced atomically, and always with the newest list.
 *
 * Threads: The pb-relay-hosts thread blocks on the disk and on Kubernetes. The scheduler thread calls all functions
 * except relay_hosts_thread_start and relay_hosts_thread_stop, and never waits for the helper.
 *
 * Failures: A failed write is logged, and retried within a minute. If the file is missing or damaged, the scheduler
 * starts with an empty list. */
#pragma once

#include "proto/base/job.h"
#include "proto/base/queue.h"
#include "storage/node/local/node_config.h"
#include "storage/scheduler/scheduler.h"

struct relay_hosts_thread {
    const char *data_dir; /* The node's data directory. The string must outlive the thread. */
    struct node_pods pods;
    struct job job;
    /* Lists of known mail relays that are waiting to be written to the file `node.relays`. */
    struct queue lists;
    struct queue questions, answers;
};

/* Reads the list of known mail relays from the file `node.relays`, and passes it to the scheduler. A missing file is
 * ignored, and a damaged one is logged and ignored. */
void relay_hosts_thread_load(const struct relay_hosts_thread *t, struct scheduler *sched, struct scheduler_time now);
/* Queues a write of `node.relays` if the scheduler has learned of new relays. */
void relay_hosts_thread_save(struct relay_hosts_thread *t, struct scheduler *sched);
/* Queues a query to Kubernetes about whether a relay's `pod` is dead. It implements the callback
 * scheduler_host.ask_pod. relay_hosts_thread_answer delivers the answer later. Returns ERR_NOMEM if memory is
 * exhausted. */
MUST_CHECK enum err relay_hosts_thread_ask(struct relay_hosts_thread *t, const Pb__QueueRelayHost *pod);
/* Passes to the scheduler the answers that have arrived so far for queries made with relay_hosts_thread_ask. */
void relay_hosts_thread_answer(struct relay_hosts_thread *t, struct scheduler *sched, struct scheduler_time now);

/* Starts the helper thread. t->data_dir and t->pods must be set, and all other members must be zero. */
MUST_CHECK enum err relay_hosts_thread_start(struct relay_hosts_thread *t);
/* Writes the most recently queued list of relays to the file `node.relays`, and joins the helper thread. The
 * scheduler thread must have ended. */
void relay_hosts_thread_stop(struct relay_hosts_thread *t);
