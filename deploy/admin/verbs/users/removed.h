/* Accounts that were removed and can be brought back. The directory has forgotten them, so each shard is asked.
 * Nothing here prints. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/schema/setting.pb-c.h"

typedef enum err (*verb_removed_visit)(struct verb *v, struct shard_id shard, const Pb__RemovedAccount *account,
                                       void *user);
/* Visits those that had the name (as it is stored), with their `directory`; they stay in the arena. With "" it visits
 * all, and resets the arena between pages. A caller with a scope gets only its own. */
MUST_CHECK enum err verb_removed_list(struct verb *v, const char *name, verb_removed_visit visit, void *user);
/* Works like verb_removed_list for one shard. */
MUST_CHECK enum err verb_removed_shard_list(struct verb *v, struct shard_id shard, const char *name,
                                            verb_removed_visit visit, void *user);
/* Whether this one is kept. */
MUST_CHECK enum err verb_removed_is_kept(struct verb *v, struct shard_id shard, struct account_id account, bool *out);
/* Before an account is made for a name that the directory has already. ERR_EXISTS: the name has a forward, settings or
 * tokens, so it is no mere reservation. An interrupted removal may have left it, and a new user must not get those.
 * `expected` is a kind of setting that the caller stores before it creates the account, or SETTING_NONE. */
MUST_CHECK enum err verb_removed_name_check(struct verb *v, const char *name, Pb__SettingKind expected);

/* Packs the forward and the settings of a user, for OpAccountRemove; in the arena. */
MUST_CHECK enum err verb_removed_directory_save(struct verb *v, const char *name, ProtobufCBinaryData *out);
/* Gives them to the user `name`, who was called `old_name`. */
MUST_CHECK enum err verb_removed_directory_restore(struct verb *v, const char *name, const char *old_name,
                                                   ProtobufCBinaryData packed);
