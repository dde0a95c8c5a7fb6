/* The senders that do not fit into an SRS address. Each is a setting of the directory, named by its token, and lasts
 * longer than the addresses that were made for it. Calls block the fiber, and also fail as settings_get does. */
#pragma once

#include "frontend/sign/srs_address.h"

/* What one process may write in a day for the forwards of one domain. Outsiders choose the senders, and without this
 * share one of them could use up the directory's room for all domains. */
#define SRS_SENDERS_DOMAIN_DAY_MAX 5000

struct backend;

/* Keeps the sender for the addresses that our `domain` makes today. ERR_LIMIT, and logged: there is no room for it. */
MUST_CHECK enum err srs_senders_put(struct backend *b, const struct srs *srs, struct slice domain, const char *token,
                                    const char *sender);
/* The sender lies in the arena. ERR_EXPIRED: it is not kept any more. */
MUST_CHECK enum err srs_senders_get(struct backend *b, const struct srs *srs, const char *token, struct arena *arena,
                                    const char **out);

/* Counts a write for the domain. False: it has had its share of that day. Any thread. */
bool srs_senders_share_take(struct slice domain, uint32_t day);
