/* Who is logged in, for `session list` and `user show`. */
#ifndef DEPLOY_PROGRAM_VERBS_USERS_SESSION_H
#define DEPLOY_PROGRAM_VERBS_USERS_SESSION_H

#include "deploy/program/verbs/verb.h"

extern const struct verb_cell verb_session_cells[];

/* Gives a row for each session of the account, or with account 0 of the shard. Resets the arena. *io_partial is set if
 * there are more sessions than the shard's leader keeps in memory. */
MUST_CHECK enum err verb_session_rows(struct verb *v, struct shard_id shard, struct account_id account,
                                      bool *io_partial);
/* Ends the result, and fails if sessions are missing from it. */
MUST_CHECK enum err verb_sessions_end(struct verb *v, bool partial);

#endif /* DEPLOY_PROGRAM_VERBS_USERS_SESSION_H */
