/* For commands with very many steps: threads that share them, and progress on stderr. */
#ifndef DEPLOY_PROGRAM_VERBS_PARALLEL_H
#define DEPLOY_PROGRAM_VERBS_PARALLEL_H

#include "deploy/program/verbs/verb.h"

/* Threads for steps that mostly wait for a node, which then commits their writes together. */
#define VERB_CALLERS 8
/* Threads for steps that hash passwords. */
uint32_t verb_cores(void);

/* v is the thread's own, and its arena lasts for the step. A step does not print. */
typedef enum err (*verb_step)(struct verb *v, size_t i, void *user);
/* Runs the steps 0 to n - 1 in any order. The first error is returned, and no step begins after it. verb: the
 * command's, for the audit log. */
MUST_CHECK enum err verb_parallel(struct verb *v, const char *command, uint32_t threads, size_t n, verb_step step,
                                  void *user);

/* A line that is rewritten on a terminal, and one every ten seconds elsewhere. Quick work prints nothing. */
struct verb_progress {
    const char *what; /* "users added" */
    size_t total;     /* 0: not known */
    size_t done;
    uint64_t shown_ms;
    bool terminal, shown;
};

struct verb_progress verb_progress_begin(const char *what, size_t total);
/* Any thread. */
void verb_progress_add(struct verb_progress *p, size_t n);
void verb_progress_end(struct verb_progress *p);

#endif /* DEPLOY_PROGRAM_VERBS_PARALLEL_H */
