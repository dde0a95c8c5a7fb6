/* A removed user's address has a mark in the directory (directory/alias_mark.h), which outlasts the account. It tells
 * the next holder of the address that there was an earlier one, without a question to every shard. Addresses are as
 * they are stored. The functions do not reset the arena. */
#pragma once

#include "deploy/admin/verbs/verb.h"

struct verb_left_address {
    uint64_t account; /* The user who has left. It is 0 if the address has no mark. */
    struct shard_id shard;
    bool elsewhere; /* As AliasMark.elsewhere. */
};

MUST_CHECK enum err verb_left_address_put(struct verb *v, const char *address, struct verb_left_address left);
MUST_CHECK enum err verb_left_address_get(struct verb *v, const char *address, struct verb_left_address *out);
MUST_CHECK enum err verb_left_address_end(struct verb *v, const char *address);
/* Sets io_found[i] for each of the addresses that has a mark. Pass at most VERB_LEFT_ADDRESSES_MAX. Returns
 * ERR_UNSUPPORTED below LEVEL_ENDED_GRANTS. */
#define VERB_LEFT_ADDRESSES_MAX 500
MUST_CHECK enum err verb_left_addresses_find(struct verb *v, const char *const *addresses, size_t n, bool *io_found);
/* Sets *out to whether the address's last user was removed, and the caller can still restore that account. */
MUST_CHECK enum err verb_left_address_is_restorable(struct verb *v, const char *address, bool *out);
