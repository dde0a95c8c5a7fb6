/* Anybody who knows an SRS address can make us send mail to the sender behind it, so such mail has a rate limit,
 * against backscatter. It applies across all frontends, also where the limits of abuse.h are off. Nothing here blocks.
 * Thread-safe. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/base/networks.h"

struct srs_rate;

/* The backend outlives it. */
MUST_CHECK enum err srs_rate_open(struct backend *b, struct srs_rate **out);
/* NULL is fine. */
void srs_rate_close(struct srs_rate *r);

/* Counts a message that is to be passed back to the `sender` of a forward. False: within an hour too many have gone to
 * that sender, or have come from the client's network. client is NULL for a server of ours. */
bool srs_rate_take(struct srs_rate *r, const struct network_address *client, const char *sender);
