/* For commands with very many steps: threads that share them. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* Threads for steps that mostly wait for a node, which then commits their writes together. */
#define VERB_CALLERS 8
/* Returns the number of threads for steps that hash passwords. It reads files. */
uint32_t verb_hashing_threads(void);

/* v is the thread's own, and its arena lasts for the step. A step gives no result. It may report its failure. */
typedef enum err (*verb_step)(struct verb *v, size_t i, void *user);
/* Runs the steps 0 to n - 1 in any order. The first error is returned, and no step begins after it. A caller with
 * a scope gets two threads at most. */
MUST_CHECK enum err verb_parallel(struct verb *v, uint32_t threads, size_t n, verb_step step, void *user);
