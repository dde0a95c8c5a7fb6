/* For commands with very many steps: threads that share them, and progress on stderr. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_PARALLEL_H
#define DEPLOY_PROGRAM_CTL_CTL_PARALLEL_H

#include "deploy/program/ctl/ctl.h"

/* Threads for steps that mostly wait for a node, which then commits their writes together. */
#define CTL_CALLERS 8
/* Threads for steps that hash passwords. */
uint32_t ctl_cores(void);

/* c is the thread's own, and its arena lasts for the step. A step does not print. */
typedef enum err (*ctl_step)(struct ctl *c, size_t i, void *user);
/* Runs the steps 0 to n - 1 in any order. The first error is returned, and no step begins after it. verb: the
 * command's, for the audit log. */
MUST_CHECK enum err ctl_parallel(struct ctl *c, const char *verb, uint32_t threads, size_t n, ctl_step step,
                                 void *user);

/* A line that is rewritten on a terminal, and one every ten seconds elsewhere. Quick work prints nothing. */
struct ctl_progress {
    const char *what; /* "users added" */
    size_t total;     /* 0: not known */
    size_t done;
    uint64_t shown_ms;
    bool terminal, shown;
};

struct ctl_progress ctl_progress_begin(const char *what, size_t total);
/* Any thread. */
void ctl_progress_add(struct ctl_progress *p, size_t n);
void ctl_progress_end(struct ctl_progress *p);

#endif /* DEPLOY_PROGRAM_CTL_CTL_PARALLEL_H */
