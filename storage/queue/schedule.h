/* What an account has scheduled for later (FUTURERELEASE): one row, as this struct.
 *
 * Limits count mail when it is accepted, so without a bound here the allowance of weeks could leave in one moment. And
 * copies for local recipients count in no quota until their release. A message counts here until the day (UTC) of its
 * release is over, whatever becomes of it. Apply refuses by these bounds, so changing one takes a new level. */
#ifndef STORAGE_QUEUE_SCHEDULE_H
#define STORAGE_QUEUE_SCHEDULE_H

#include "proto/schema/queue.pb-c.h"
#include "storage/mailbox/key.h"

#ifdef __cplusplus
extern "C" {
#endif

#define SCHEDULE_DAYS 32
/* A shorter delay does not count: some clients delay all mail a little. */
#define SCHEDULE_DELAY_MS_MIN (5 * 60 * UINT64_C(1000))
#define SCHEDULE_LOCAL_MESSAGES_MAX 1000
#define SCHEDULE_LOCAL_BYTES_MAX (UINT64_C(1) << 30)

struct schedule_use {
    uint64_t messages; /* these two for other servers */
    uint64_t recipients;
    uint64_t local_messages;
    uint64_t local_bytes;
};

struct schedule {
    uint64_t first_day; /* since 1970 */
    struct schedule_use days[SCHEDULE_DAYS];
};

/* Without the days that are over at now_ms; an empty one where there is no row. */
MUST_CHECK enum err schedule_get(const struct store *s, struct account_id a, uint64_t now_ms, struct schedule *out);
MUST_CHECK enum err schedule_put(const struct store *s, struct account_id a, const struct schedule *schedule);
MUST_CHECK enum err schedule_del(const struct store *s, struct account_id a);

/* Counts a message. ERR_QUOTA: all that is scheduled would exceed the bounds above, or one of the limits (NULL: none)
 * if it left at once. */
MUST_CHECK enum err schedule_take(struct schedule *schedule, uint64_t release_ms, struct schedule_use message,
                                  const Pb__QueueLimits *limits);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_QUEUE_SCHEDULE_H */
