/* One account: finds it, and reads it. */
#pragma once

#include "deploy/admin/verbs/accounts/quota.h"
#include "deploy/admin/verbs/calls/call.h"

/* Looks an account up by name. ERR_NOTFOUND. */
MUST_CHECK enum err verb_account(struct verb *v, const char *name, struct shard_id *out_shard,
                                 struct account_id *out_account);
/* The account's row, with its credentials; in the arena. */
MUST_CHECK enum err verb_account_read(struct verb *v, struct shard_id shard, struct account_id account,
                                      const Pb__ReadAccountResult **out);
