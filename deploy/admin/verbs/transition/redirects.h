/* Finds the colleagues' scripts that redirect mail to a user. */
#pragma once

#include "deploy/admin/verbs/sieve/sieve_running.h"
#include "deploy/admin/verbs/transition/memberships.h"

/* Visits each redirect to the user or to an own alias, in the running scripts of the tenant's other users. Sets
 * *out_complete to false if there were too many users to search. It resets the arena. */
typedef enum err (*verb_redirect_visit)(struct verb_sieve *s, const struct verb_running_script *script,
                                        const char *target, void *user);
MUST_CHECK enum err verb_redirects_visit(struct verb *v, const struct verb_memberships *own, verb_redirect_visit visit,
                                         void *user, bool *out_complete);
/* Suspends those scripts until their owners confirm them, with a warning for each. */
MUST_CHECK enum err verb_redirects_suspend(struct verb *v, const struct verb_memberships *own);
