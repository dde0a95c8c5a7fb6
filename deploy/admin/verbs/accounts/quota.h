/* The quota that the new users of a domain get, and the change of a user's quota. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* 0: no limit. */
struct verb_quota {
    uint64_t bytes;
    uint64_t messages;
};

/* domain: as it is stored. No limits where none were set, or the node is too old to know of them. */
MUST_CHECK enum err verb_quota_default(struct verb *v, const char *domain, struct verb_quota *out);
/* For the audit log; NULL without memory. */
const char *verb_quota_words(struct verb *v, uint64_t bytes, uint64_t messages);

struct verb_quota_change {
    const char *name;
    struct shard_id shard;
    struct account_id account;
    struct verb_quota before; /* as the account has it */
    struct verb_quota after;
};
/* The only way to change a quota: it writes the reservation and the account, with the audit log's words. It writes
 * nothing that is right already, so call it also if before equals after. Reports a tenant's limit
 * (directory/limits.h). */
MUST_CHECK enum err verb_quota_store(struct verb *v, const struct verb_quota_change *change);

/* For verbs that take BYTES [MESSAGES], and always set both: warns if that has removed a limit of `had` messages. */
void verb_quota_removal_warn(struct verb *v, uint64_t had);
