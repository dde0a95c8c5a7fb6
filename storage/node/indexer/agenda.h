/* What the indexer has to do, and in which order: at most one job for each account and for each shard. Any thread may
 * add jobs; one thread takes them, one at a time. Time is passed in. */
#ifndef STORAGE_NODE_INDEXER_AGENDA_H
#define STORAGE_NODE_INDEXER_AGENDA_H

#include <pthread.h>

#include "proto/base/hmap.h"
#include "proto/base/id.h"
#include "proto/base/list.h"

#ifdef __cplusplus
extern "C" {
#endif

/* A changed account waits so long, so that one look at it serves many changes. */
#define AGENDA_SETTLE_MS 10000
/* A change is told before it is committed. If its account is taken sooner than this, it is looked at once more. */
#define AGENDA_COMMIT_MS 5000

/* The most urgent first. Jobs of one rank take turns. */
enum job_rank {
    JOB_SEARCHED, /* a search had to read much of the account */
    JOB_ASKED,    /* by an operator */
    JOB_BACKLOG,  /* this rank and the next one take turns, and give way to clients */
    JOB_CHANGED,  /* due after AGENDA_SETTLE_MS */
    JOB_RANKS,
};

struct job {
    struct shard_id shard;     /* 0: drop what the index has of replicas that have left */
    struct account_id account; /* 0: walk the shard, and make a job for each of its accounts */
    enum job_rank rank;
    bool asked; /* an operator waits for it, and wants the last few emails indexed too */
    bool check; /* of a walk: the accounts' segments are to be checked */
    bool drop;  /* of an account: its index is to go, whatever the account says */
    /* Of a walk: the next account. Of an account: the email from which its segments are still to be checked; 0: none
     * are. */
    uint64_t from;
    uint64_t goal; /* of an urgent account: emails below this number are waited for; 0: not known yet */
};

static inline bool job_is_urgent(const struct job *job)
{
    return job->rank <= JOB_ASKED;
}

struct agenda {
    pthread_mutex_t lock;
    struct hmap jobs;
    struct list ranks[JOB_RANKS];
    size_t asked;      /* jobs that wait */
    bool taken_asked;  /* the job that is being worked on */
    bool backlog_turn; /* otherwise it is the turn of a changed account; the taker's own */
};

void agenda_init(struct agenda *a);
void agenda_fini(struct agenda *a);
/* If there is a job about the same already, the two become one that does the work of both. ERR_NOMEM. */
MUST_CHECK enum err agenda_add(struct agenda *a, const struct job *job, uint64_t now_ms);
/* Each takes out the next job: one that somebody waits for, or one of the two other ranks. False: none is due. The work
 * on it sees the volume as it was at now_ms or later. */
bool agenda_take_urgent(struct agenda *a, uint64_t now_ms, struct job *out);
bool agenda_take_background(struct agenda *a, uint64_t now_ms, struct job *out);
/* Ends the work on the job that was taken. What is left of it has been added again before. */
void agenda_done(struct agenda *a);
/* Whether work is left that an operator has asked for. */
bool agenda_asked(struct agenda *a);
size_t agenda_count(struct agenda *a);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_INDEXER_AGENDA_H */
