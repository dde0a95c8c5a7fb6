/* Subscriptions are full names, independent of mailboxes (RFC 3501, 6.3.6). Keyed by a hash of the name and a sequence
 * number for names that collide, since a name may be longer than a key. */
#pragma once

#include "storage/mailbox/row.h"

#define SUBSCRIPTIONS_MAX 24000       /* of an account */
#define SUBSCRIPTIONS_FIRST_MAX 10000 /* below LEVEL_FOLDERS */
#define SUBSCRIPTION_COLLISIONS_MAX 8

MUST_CHECK enum err subscription_has(const struct store *s, struct account_id a, struct slice name, bool *out);
/* Both count in acct->subscriptions and are no-ops when it is so already. ERR_LIMIT is checked by subscription_check
 * before. level: of the entry. */
MUST_CHECK enum err subscription_add(const struct store *s, struct account_id a, struct account_row *acct,
                                     struct slice name, uint8_t level);
MUST_CHECK enum err subscription_remove(const struct store *s, struct account_id a, struct account_row *acct,
                                        struct slice name);
/* ERR_LIMIT when too many names have the same hash for this one to be added. */
MUST_CHECK enum err subscription_check(const struct store *s, struct account_id a, struct slice name);
