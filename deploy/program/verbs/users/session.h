/* Who is logged in, for `session list` and `user show`. */
#ifndef DEPLOY_PROGRAM_VERBS_USERS_SESSION_H
#define DEPLOY_PROGRAM_VERBS_USERS_SESSION_H

#include "deploy/program/verbs/verb.h"

/* Prints a row (ctl_out.h) for each session of the account, or with account 0 of the shard. Resets the arena.
 * *io_partial is set if there are more sessions than the shard's leader keeps in mind. */
MUST_CHECK enum err verb_session_rows(struct verb *v, struct shard_id shard, struct account_id account,
                                      bool *io_partial);
/* Says that sessions are missing, and returns the exit status. */
int verb_session_partial(const char *what);

#endif /* DEPLOY_PROGRAM_VERBS_USERS_SESSION_H */
