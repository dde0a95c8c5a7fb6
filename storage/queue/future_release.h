/* What an account has scheduled for later (FUTURERELEASE): one row, as this struct.
 *
 * Limits count mail when it is accepted, so without a bound here the allowance of weeks could leave in one moment. And
 * copies for local recipients count in no quota until their release. A message counts here until the day (UTC) of its
 * release is over, whatever becomes of it. Apply refuses by these bounds, so changing one takes a new level. */
#pragma once

#include "proto/schema/queue.pb-c.h"
#include "storage/mailbox/key.h"

#define FUTURE_RELEASE_DAYS 32
/* A shorter delay does not count: some clients delay all mail a little. */
#define FUTURE_RELEASE_DELAY_MS_MIN (5 * 60 * UINT64_C(1000))
#define FUTURE_RELEASE_LOCAL_MESSAGES_MAX 1000
#define FUTURE_RELEASE_LOCAL_BYTES_MAX (UINT64_C(1) << 30)

struct future_release_use {
    uint64_t messages; /* these two for other servers */
    uint64_t recipients;
    uint64_t local_messages;
    uint64_t local_bytes;
};

struct future_release {
    uint64_t first_day; /* since 1970 */
    struct future_release_use days[FUTURE_RELEASE_DAYS];
};

/* Without the days that are over at now_ms; an empty one where there is no row. */
MUST_CHECK enum err future_release_get(const struct store *s, struct account_id a, uint64_t now_ms,
                                       struct future_release *out);
MUST_CHECK enum err future_release_put(const struct store *s, struct account_id a,
                                       const struct future_release *scheduled);
MUST_CHECK enum err future_release_del(const struct store *s, struct account_id a);

/* Counts a message. ERR_QUOTA: all that is scheduled would exceed the bounds above, or one of the limits (NULL: none)
 * if it left at once. */
MUST_CHECK enum err future_release_take(struct future_release *scheduled, uint64_t release_ms,
                                        struct future_release_use message, const Pb__QueueLimits *limits);
