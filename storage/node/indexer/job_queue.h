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

/* How long the job for a changed account is delayed, so that one run covers many changes. */
#define JOB_QUEUE_SETTLE_MS 10000
/* A change is reported to the queue before it is committed. If the account's job is taken within this time of the
 * report, the job is queued again, because the snapshot may not have shown the change. */
#define JOB_QUEUE_COMMIT_MS 5000
/* job_queue_move also keeps a job in the source queue if its change was reported within this time, because the
 * change may not be committed yet. The value allows for a stalled writer, since nothing else would find a deletion
 * that the job missed. */
#define JOB_QUEUE_RECENT_MS 120000

/* The priority of a job, with the most urgent first. Jobs of the same rank are served round robin. */
enum job_rank {
    JOB_SEARCHED, /* A search found much of the account's mail unindexed, or a damaged segment. */
    JOB_ASKED,    /* An operator requested the job. */
    /* Background work. It alternates with JOB_CHANGED, and both are throttled while the node is busy. */
    JOB_BACKLOG,
    JOB_CHANGED, /* The account has changed. The job becomes due after JOB_QUEUE_SETTLE_MS. */
    JOB_RANKS,
};

struct index_job {
    /* The shard to index. Shard 0 denotes the job that drops the index data of replicas that are no longer on this
     * node. */
    struct shard_id shard;
    /* The account to index. Account 0 denotes a scan of the shard, which creates jobs for its accounts. */
    struct account_id account;
    enum job_rank rank;
    bool asked;  /* True if an operator is waiting for the job. Even the last few emails are then indexed. */
    bool erase;  /* In a scan of a shard, true if the accounts' segments must be checked for deleted mail. */
    bool verify; /* True if each segment that is checked must also be read in full, to detect damage. */
    /* In a scan of a shard, the next account to visit. In an account's job, the email number from which segments
     * remain to be checked, or 0 if none remain. */
    uint64_t from;
    /* In an urgent job for an account, the requester waits for the emails below this number. 0 means that the number
     * has not been determined yet. */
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
/* Adds a copy of `job`. If a job for the same shard and account is already queued, the two are merged into one that
 * does the work of both. Returns ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err job_queue_add(struct job_queue *a, const struct index_job *job, uint64_t now_ms);
/* Takes the next job of rank JOB_SEARCHED or JOB_ASKED, or returns false if there is none. The caller must run the
 * job on a snapshot that began at now_ms or later. */
bool job_queue_take_urgent(struct job_queue *a, uint64_t now_ms, struct index_job *out);
/* Takes the next job of rank JOB_BACKLOG or JOB_CHANGED, or returns false if none is due. The caller must run the
 * job on a snapshot that began at now_ms or later. */
bool job_queue_take_background(struct job_queue *a, uint64_t now_ms, struct index_job *out);
/* Moves the jobs of `a`, which must all have the rank JOB_CHANGED, into `to` with the rank JOB_BACKLOG. A job whose
 * change was reported within JOB_QUEUE_RECENT_MS also stays in `a`. Returns ERR_NOMEM if memory is exhausted, and
 * the remaining jobs then stay in `a`. */
MUST_CHECK enum err job_queue_move(struct job_queue *a, struct job_queue *to, uint64_t now_ms);
/* Records that work on the job that was last taken has ended. If the job is unfinished, the caller must add it again
 * before this call. */
void job_queue_done(struct job_queue *a);
/* Returns whether any job that an operator requested is queued or in progress. */
bool job_queue_asked(struct job_queue *a);
size_t job_queue_count(struct job_queue *a);
