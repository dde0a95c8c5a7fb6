/* Accounts that were removed and can be brought back. The directory has forgotten them, so each shard is asked.
 * Nothing here prints. */
#pragma once

#include "deploy/admin/verbs/verb.h"

typedef enum err (*verb_removed_visit)(struct verb *v, struct shard_id shard, const Pb__RemovedAccount *account,
                                       void *user);
/* Visits those that had the name (as it is stored), with their `directory`; they stay in the arena. With "" it visits
 * all, and resets the arena between pages. A caller with a scope gets only its own. */
MUST_CHECK enum err verb_removed_list(struct verb *v, const char *name, verb_removed_visit visit, void *user);
/* Works like verb_removed_list for one shard. */
MUST_CHECK enum err verb_removed_shard_list(struct verb *v, struct shard_id shard, const char *name,
                                            verb_removed_visit visit, void *user);
/* Visits the accounts of all owners, even for a caller with a scope, who must not learn of them. It resets the arena
 * between pages. */
MUST_CHECK enum err verb_removed_list_unscoped(struct verb *v, verb_removed_visit visit, void *user);
/* These functions set *out to whether a removed account that the caller may restore had this name. */
MUST_CHECK enum err verb_removed_had_name(struct verb *v, const char *name, bool *out);
MUST_CHECK enum err verb_removed_shard_had_name(struct verb *v, struct shard_id shard, const char *name, bool *out);
/* Sets *out to whether the removed account is kept. */
MUST_CHECK enum err verb_removed_is_kept(struct verb *v, struct shard_id shard, struct account_id account, bool *out);
