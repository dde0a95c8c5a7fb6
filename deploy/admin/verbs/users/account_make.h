/* A new account: its name in the directory, then its row in a shard. */
#pragma once

#include "deploy/admin/verbs/accounts/quota.h"
#include "proto/schema/setting.pb-c.h"

/* Creates or retries one account: name reserved in the directory, then made in its shard. It gets its domain's default
 * quota, with other bytes unless quota_bytes is NULL. */
MUST_CHECK enum err verb_account_make(struct verb *v, const char *address, Pb__Credentials *cred,
                                      const uint64_t *quota_bytes);
/* The same for a name as it is stored, with this quota. ERR_EXISTS. Both report a limit of the tenant. */
MUST_CHECK enum err verb_account_create(struct verb *v, char *name, Pb__Credentials *cred, struct verb_quota quota);

/* A setting that a new account must never lack. `store` runs after the name is reserved and before the account exists.
 */
struct verb_first_setting {
    Pb__SettingKind kind;
    enum err (*store)(struct verb *v, const char *name);
};

/* Creates an account with its domain's default quota, as verb_account_make does, and with this setting. */
MUST_CHECK enum err verb_account_make_with(struct verb *v, const char *address, Pb__Credentials *cred,
                                           struct verb_first_setting first);
