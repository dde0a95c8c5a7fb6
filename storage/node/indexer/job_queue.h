/* The indexer's job queue: at most one job for each account and for each shard. Any thread may add jobs; one thread
 * takes them, one at a time. Time is passed in. */
#pragma once

#include <pthread.h>

#include "proto/base/hmap.h"
#include "proto/base/id.h"
#include "proto/base/list.h"

/* A changed account waits so long, so that one look at it serves many changes. */
#define JOB_QUEUE_SETTLE_MS 10000
/* A change is told before it is committed. If its account is taken sooner than this, it is looked at once more. */
#define JOB_QUEUE_COMMIT_MS 5000
/* The same for job_queue_move. It allows for a stalled writer, since nothing else would find a deletion that it missed.
 */
#define JOB_QUEUE_RECENT_MS 120000

/* The most urgent first. Jobs of one rank are served round robin. */
enum job_rank {
    JOB_SEARCHED, /* a search had to read much of the account */
    JOB_ASKED,    /* by an operator */
    JOB_BACKLOG,  /* this rank and the next one alternate, and give way to clients */
    JOB_CHANGED,  /* due after JOB_QUEUE_SETTLE_MS */
    JOB_RANKS,
};

struct index_job {
    struct shard_id shard;     /* 0: drop what the index has of replicas that have left */
    struct account_id account; /* 0: walk the shard, and make a job for each of its accounts */
    enum job_rank rank;
    bool asked;  /* an operator waits for it, and wants the last few emails indexed too */
    bool erase;  /* of a walk: the accounts' segments are to be checked for deleted mail */
    bool verify; /* A segment that is checked is also read in full, to find damage. */
    /* Of a walk: the next account. Of an account: the email from which its segments are still to be checked; 0: none
     * are. */
    uint64_t from;
    uint64_t goal; /* of an urgent account: emails below this number are waited for; 0: not known yet */
};

static inline bool job_is_urgent(const struct index_job *job)
{
    return job->rank <= JOB_ASKED;
}

struct job_queue {
    pthread_mutex_t lock;
    struct hmap jobs;
    struct list ranks[JOB_RANKS];
    size_t asked;         /* jobs that wait */
    bool taken_asked;     /* the job that is being worked on */
    bool backlog_is_next; /* otherwise a changed account is next; only the indexer's thread uses it */
};

void job_queue_init(struct job_queue *a);
void job_queue_fini(struct job_queue *a);
/* If there is a job about the same already, the two become one that does the work of both. ERR_NOMEM. */
MUST_CHECK enum err job_queue_add(struct job_queue *a, const struct index_job *job, uint64_t now_ms);
/* Each takes out the next job: one that somebody waits for, or one of the two other ranks. False: none is due. The work
 * on it sees the volume as it was at now_ms or later. */
bool job_queue_take_urgent(struct job_queue *a, uint64_t now_ms, struct index_job *out);
bool job_queue_take_background(struct job_queue *a, uint64_t now_ms, struct index_job *out);
/* Moves the jobs of `a`, which must all have the rank JOB_CHANGED, into the backlog of `to`. A job whose change was
 * reported within JOB_QUEUE_RECENT_MS also stays in `a`. ERR_NOMEM: the remaining jobs stay in `a`. */
MUST_CHECK enum err job_queue_move(struct job_queue *a, struct job_queue *to, uint64_t now_ms);
/* Ends the work on the job that was taken. What is left of it has been added again before. */
void job_queue_done(struct job_queue *a);
/* Whether work is left that an operator has asked for. */
bool job_queue_asked(struct job_queue *a);
size_t job_queue_count(struct job_queue *a);
