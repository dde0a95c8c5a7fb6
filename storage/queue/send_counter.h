/* What an account, a domain or the cluster has sent within the last hour and day: one row, as this struct.
 *
 * The hour is counted in buckets of 5 minutes and the day in buckets of an hour, and the oldest bucket counts until all
 * of it is out of the window. So no span of an hour or a day ever has more than the limit, and a message may count for
 * one bucket longer than it has to. Only mail that may leave is counted: held mail leaves on an operator's word.
 * Times are those of entries. A clock that steps back frees nothing. */
#pragma once

#include "proto/base/phrase.h"
#include "proto/schema/queue.pb-c.h"
#include "storage/mailbox/key.h"

#define SEND_HOUR_BUCKETS 13
#define SEND_DAY_BUCKETS 25
/* Fewer recipients in a day say nothing about the share that fails. */
#define SEND_FAILED_SAMPLE_MIN 50

struct send_bucket {
    uint32_t messages;
    uint32_t recipients;
    uint32_t failed; /* of these recipients, whenever they failed */
};

struct send_counter {
    uint64_t reset_ms;       /* mail from before is not in the buckets */
    uint64_t newest_ms;      /* lies in the first bucket of both windows */
    uint32_t failed_percent; /* the limit that came with the last message: delivery results bring none */
    uint32_t unused;
    struct send_bucket hour[SEND_HOUR_BUCKETS];
    struct send_bucket day[SEND_DAY_BUCKETS];
};

/* A limit that is exceeded: "more than 500 recipients in an hour". */
struct send_excess {
    struct phrase_buf reason;
};

/* The counter as it stands at now_ms; an empty one where there is no row. The functions below work at that time. */
MUST_CHECK enum err send_counter_get(const struct store *s, const struct key *k, uint64_t now_ms,
                                     struct send_counter *out);
MUST_CHECK enum err send_counter_put(const struct store *s, const struct key *k, const struct send_counter *c);

/* Counts a message. False: it is beyond a limit, and is not counted. */
bool send_counter_take(struct send_counter *c, const Pb__QueueLimits *limits, uint32_t recipients,
                       struct send_excess *out);
/* Takes back a message that was counted at that time. */
void send_counter_refund(struct send_counter *c, uint64_t counted_ms, uint32_t recipients);
/* Counts failed recipients of a message, unless it is older than a day or the last reset. False: too many have failed.
 */
bool send_counter_fail(struct send_counter *c, uint64_t accepted_ms, uint32_t recipients, struct send_excess *out);
/* For a release: the full allowance is there again, and what becomes of earlier mail does not count. */
void send_counter_reset(struct send_counter *c);
/* The use of each limit. */
Pb__QueueLimits send_counter_used(const struct send_counter *c);
