/* Who is logged in, for `session list` and `user show`. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_SESSION_H
#define DEPLOY_PROGRAM_CTL_CTL_SESSION_H

#include "deploy/program/ctl/ctl.h"

/* Prints a row (ctl_out.h) for each session of the account, or with account 0 of the shard. Resets the arena.
 * *io_partial is set if there are more sessions than the shard's leader keeps in mind. */
MUST_CHECK enum err ctl_session_rows(struct ctl *c, struct shard_id shard, struct account_id account, bool *io_partial);
/* Says that sessions are missing, and returns the exit status. */
int ctl_session_partial(const char *what);

#endif /* DEPLOY_PROGRAM_CTL_CTL_SESSION_H */
