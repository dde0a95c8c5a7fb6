#include "storage/driver/count_rounds.h"

#include "proto/base/calendar.h"
#include "proto/base/minmax.h"
#include "storage/mailbox/mail_counts.h"

/* The shards end a day's last rounds from 00:05 to 00:45, one after the other. Before 00:05 a new leader whose clock is
 * behind could still count mail for the day before. */
#define DAY_END_DELAY_MS UINT64_C(300000)
#define DAY_END_SPREAD_MS UINT64_C(2400000)

/* When the shards next begin to end their rounds for a day. */
static uint64_t day_end_ms(uint64_t now_ms)
{
    return (u64_minus(now_ms, DAY_END_DELAY_MS) / DAY_MS + 1) * DAY_MS + DAY_END_DELAY_MS;
}

/* 0: the next round may end at the leader's next look. */
static uint64_t wait_end_ms(const struct count_rounds *r, uint64_t counts, uint64_t now_ms)
{
    const uint64_t shards = u64_max(r->shards, r->shard.v);
    const uint64_t wait_ms = u64_min(counts, COUNT_ROUNDS_BUDGET) * shards * r->interval_ms / COUNT_ROUNDS_BUDGET;
    if (wait_ms <= r->interval_ms / COUNT_ROUNDS_PER_INTERVAL) {
        return 0;
    }
    return u64_min(now_ms + wait_ms, day_end_ms(now_ms) + DAY_END_SPREAD_MS * r->shard.v / shards);
}

enum err count_rounds_next(const struct count_rounds *r, const struct store *s, uint64_t now_ms,
                           struct count_round *out)
{
    uint64_t next_ms;
    uint64_t counts = 0;
    TRY(mail_counts_next_ms(s, &next_ms));
    /* A wait that ends after the next day's end was stored by a leader whose clock was ahead. */
    if (now_ms >= next_ms || next_ms > day_end_ms(now_ms) + DAY_END_SPREAD_MS) {
        TRY(mail_counts_waiting(s, &counts));
    }
    *out = (struct count_round){.counts = counts, .next_ms = wait_end_ms(r, counts, now_ms)};
    return OK;
}
