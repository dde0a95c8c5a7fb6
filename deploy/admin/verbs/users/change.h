/* The changes of a user who exists. Each has its line in the audit log. */
#pragma once

#include "deploy/admin/verbs/accounts/quota.h"

/* It points into the arena. */
struct verb_user_row {
    const char *name; /* as the directory has it */
    struct shard_id shard;
    struct account_id account;
    const Pb__ReadAccountResult *row;
};

/* ERR_NOTFOUND, also for a name whose account is being made or removed. */
MUST_CHECK enum err verb_user_row_find(struct verb *v, const char *address, struct verb_user_row *out);

/* Ends the sessions under the old password. */
MUST_CHECK enum err verb_user_credentials_set(struct verb *v, const struct verb_user_row *u, Pb__Credentials *made);
/* The same. ERR_STALE: there has been a new password since this version of the credentials. */
MUST_CHECK enum err verb_user_credentials_replace(struct verb *v, const struct verb_user_row *u, uint64_t version,
                                                  Pb__Credentials *made);
MUST_CHECK enum err verb_user_disabled_write(struct verb *v, const struct verb_user_row *u, bool disabled);
/* Calls verb_user_disabled_write, and warns of a forward that continues. Enabling a leaver records the return. */
MUST_CHECK enum err verb_user_disabled_set(struct verb *v, const struct verb_user_row *u, bool disabled);
/* Writes nothing if the user has this quota. Reports a limit of the tenant. */
MUST_CHECK enum err verb_user_quota_set(struct verb *v, const struct verb_user_row *u, struct verb_quota quota);
