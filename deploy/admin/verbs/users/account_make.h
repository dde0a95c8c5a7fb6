/* A new account: its name in the directory, then its row in a shard. */
#pragma once

#include "deploy/admin/verbs/accounts/quota.h"

/* Creates or retries one account: name reserved in the directory, then made in its shard. It gets its domain's default
 * quota, with other bytes unless quota_bytes is NULL. */
MUST_CHECK enum err verb_account_make(struct verb *v, const char *address, Pb__Credentials *cred,
                                      const uint64_t *quota_bytes);
/* The same for a name as it is stored, with this quota. ERR_EXISTS. Both report a limit of the tenant. */
MUST_CHECK enum err verb_account_create(struct verb *v, char *name, Pb__Credentials *cred, struct verb_quota quota);
