/* Today's name of each account that was ever renamed or brought back. A rename changes the directory first and the
 * account's shard afterwards. A move between shards may end at any time, and names the account as its shard knew it
 * then. This table leads such a move to the right name, and a second restore to the name that the first one gave.
 * The table also has the accounts whose role was set or removed, so that their tokens can find them by id. */
#pragma once

#include "storage/directory/directory.h"

MUST_CHECK enum err dir_renamed_put(const struct store *s, struct account_id a, const struct dir_name *n);
/* In the arena. ERR_NOTFOUND. */
MUST_CHECK enum err dir_renamed_get(const struct store *s, struct account_id a, struct arena *arena,
                                    struct dir_name *out);
/* Nothing happens when there is none. */
MUST_CHECK enum err dir_renamed_del(const struct store *s, struct account_id a);
