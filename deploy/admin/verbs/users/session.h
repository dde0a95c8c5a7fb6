/* Who is logged in with a mail program. */
#pragma once

#include "deploy/admin/verbs/verb.h"

#define VERB_SESSIONS_UPDATE_MS 2500 /* by then every frontend has sent its sessions of before */

extern const struct verb_cell verb_session_cells[];

/* Gives a row for each session of the account, or with account 0 of the shard. Resets the arena. *io_partial is set if
 * there are more sessions than the shard's leader keeps in memory. */
MUST_CHECK enum err verb_session_rows(struct verb *v, struct shard_id shard, struct account_id account,
                                      bool *io_partial);
/* Ends the result, and fails if sessions are missing from it. */
MUST_CHECK enum err verb_sessions_end(struct verb *v, bool partial);
/* Ends the account's sessions, with a line in the audit log, and waits for that. ERR_TIMEOUT, which it reports: some
 * still run. A command that is under way is cut up to VERB_SESSIONS_UPDATE_MS later. */
MUST_CHECK enum err verb_sessions_kick(struct verb *v, struct shard_id shard, struct account_id account,
                                       const char *user);
