/* The process's budget of memory for sorting, threading and inflating (the setting `imap.memory_budget`). A session
 * takes a grant before it allocates, and gives it back when it has freed. Any thread may call.
 *
 * A quarter of the budget is for the cache of sort keys, and the rest is for grants. Large grants leave a sixteenth to
 * the small ones, so that a compressed connection does not wait for a SORT. One account gets half of what all get. */
#pragma once

#include "frontend/imap/session/imap_config.h"
#include "proto/base/err.h"

#define IMAP_BUDGET_SMALL_BYTES ((size_t)128 * 1024)

/* Begins zeroed, which holds nothing. */
struct imap_grant {
    struct account_id account;
    size_t bytes;
};

/* Makes the grant hold `bytes`, more or fewer than before. `account` is the user who logged in, also in a shared
 * folder. ERR_OVERLOAD: there is no room now. ERR_LIMIT: there never will be. ERR_NOMEM. After an error the grant is as
 * it was. */
MUST_CHECK enum err imap_budget_try(const struct imap_server_config *cfg, struct account_id account, size_t bytes,
                                    struct imap_grant *grant);
/* The same on a fiber, which waits for room. ERR_OVERLOAD comes after cfg->budget_wait_ms. Refusals are counted. */
MUST_CHECK enum err imap_budget_take(const struct imap_server_config *cfg, struct account_id account, size_t bytes,
                                     struct imap_grant *grant);
/* Leaves the grant empty. It fits SCOPED(). */
void imap_budget_give(struct imap_grant *grant);

/* The largest grant that an account can get. */
size_t imap_budget_grant_bytes_max(const struct imap_server_config *cfg);
size_t imap_budget_cache_bytes(const struct imap_server_config *cfg);

void imap_budget_metrics_register(void);
