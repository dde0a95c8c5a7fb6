/* This module is the indexer's in-memory job queue. A job concerns either one account or a whole shard. The caller
 * supplies the current time.
 *
 * Guarantees: The queue holds at most one job for each account and each shard, because a new job is merged into an
 * existing one. Jobs of the same rank are taken in the order in which they reached that rank.
 *
 * Threads: Any thread may add jobs, under a mutex. Only the indexer thread takes jobs, one at a time.
 *
 * Failures: Adding or moving jobs can fail with ERR_NOMEM, and the indexer then makes up for it with a full sweep.
 * The queue is lost when the node stops. */
#pragma once

#include <pthread.h>

#include "proto/base/hmap.h"
#include "proto/base/id.h"
#include "proto/base/list.h"

/* How long the indexing job for a changed account is delayed, so that one run covers many changes. */
#define JOB_QUEUE_SETTLE_MS 10000
/* The job queue is notified of a change to an account before the change is committed. If the account's indexing job
 * starts within this time of the notification, the job's snapshot may not include the change yet. The job is
 * therefore queued again. */
#define JOB_QUEUE_COMMIT_MS 5000
/* If an account's change was reported to the queue within this time, job_queue_move leaves the account's job in the
 * source queue as well, because the change may not be committed yet. The time is long enough to cover a stalled
 * writer thread. If the job ran before a deletion was committed, nothing else would remove the deleted mail from the
 * index. */
#define JOB_QUEUE_RECENT_MS 120000

/* The priority of an indexing job, with the most urgent first. Jobs of equal priority are served round robin. */
enum job_rank {
    JOB_SEARCHED, /* A search found much of the account's mail unindexed, or found a damaged index segment. */
    JOB_ASKED,    /* An operator requested the job. */
    /* Background indexing. Jobs of this rank and of JOB_CHANGED are served alternately, and both ranks are throttled
     * while the node is busy. */
    JOB_BACKLOG,
    JOB_CHANGED, /* The account has changed. The job becomes due after JOB_QUEUE_SETTLE_MS. */
    JOB_RANKS,
};

struct index_job {
    /* The shard to index. The value 0 marks a special job, which deletes the index data of replicas that are no
     * longer on this node. */
    struct shard_id shard;
    /* The account to index. The value 0 marks a job that scans the whole shard and creates a job for each account
     * that needs one. */
    struct account_id account;
    enum job_rank rank;
    /* True if an operator is waiting for the job. The job then does not wait for a full batch of unindexed emails. */
    bool asked;
    /* For a job that scans a shard, true if the accounts' index segments must be checked for deleted mail. */
    bool erase;
    bool verify; /* True if the job must read the account's index segments in full, to detect damage. */
    /* For a job that scans a shard, the next account to visit. For a job on one account, the email number at which
     * the check of the index segments (for deleted mail or damage) continues, or 0 if nothing remains to be checked. */
    uint64_t from;
    /* For an urgent job on one account, the emails with a number below this value are the ones that the search or
     * the operator needs indexed. 0 means that the value has not been determined yet. */
    uint64_t goal;
};

static inline bool job_is_urgent(const struct index_job *job)
{
    return job->rank <= JOB_ASKED;
}

struct job_queue {
    pthread_mutex_t lock;
    struct hmap jobs;
    struct list ranks[JOB_RANKS];
    size_t asked;     /* Number of queued jobs that an operator is waiting for. */
    bool taken_asked; /* True if an operator is waiting for the job that is in progress. */
    /* True if JOB_BACKLOG is served next, and false if JOB_CHANGED is. Only the indexer thread uses it. */
    bool backlog_is_next;
};

void job_queue_init(struct job_queue *a);
void job_queue_fini(struct job_queue *a);
/* Adds a copy of `job` to the queue. If a job for that shard and account is already queued, the two are merged into
 * one that does the work of both. Returns ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err job_queue_add(struct job_queue *a, const struct index_job *job, uint64_t now_ms);
/* Takes the next job of rank JOB_SEARCHED or JOB_ASKED, or returns false if there is none. The caller must run the
 * job on a snapshot that began at now_ms or later. */
bool job_queue_take_urgent(struct job_queue *a, uint64_t now_ms, struct index_job *out);
/* Takes the next job of rank JOB_BACKLOG or JOB_CHANGED, or returns false if none is due. The caller must run the
 * job on a snapshot that began at now_ms or later. */
bool job_queue_take_background(struct job_queue *a, uint64_t now_ms, struct index_job *out);
/* Moves the jobs of the queue `a`, which must all have the rank JOB_CHANGED, into the queue `to` with the rank
 * JOB_BACKLOG. If an account's change was reported within the last JOB_QUEUE_RECENT_MS, its job is copied instead of
 * moved. Returns ERR_NOMEM if memory is exhausted, and the remaining jobs then stay in `a`. */
MUST_CHECK enum err job_queue_move(struct job_queue *a, struct job_queue *to, uint64_t now_ms);
/* Records that work on the job that was last taken has ended. If the job is unfinished, the caller must add it again
 * before this call. */
void job_queue_done(struct job_queue *a);
/* Returns whether any job that an operator requested is queued or in progress. */
bool job_queue_asked(struct job_queue *a);
size_t job_queue_count(struct job_queue *a);
