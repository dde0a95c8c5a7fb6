#include "storage/queue/send_counter.h"

#include "proto/base/minmax.h"

#define HOUR_BUCKET_MS (5 * 60 * 1000)
#define DAY_BUCKET_MS (60 * 60 * 1000)

_Static_assert(sizeof(struct send_counter) == 480, "the row's format");

static uint32_t add_capped(uint32_t a, uint32_t b)
{
    return a > UINT32_MAX - b ? UINT32_MAX : a + b;
}

static void bucket_add(struct send_bucket *to, struct send_bucket more)
{
    to->messages = add_capped(to->messages, more.messages);
    to->recipients = add_capped(to->recipients, more.recipients);
    to->failed = add_capped(to->failed, more.failed);
}

static uint64_t buckets_between(uint64_t from_ms, uint64_t to_ms, uint64_t bucket_ms)
{
    return u64_minus(to_ms / bucket_ms, from_ms / bucket_ms);
}

static struct send_bucket window_sum(const struct send_bucket *window, size_t n)
{
    struct send_bucket sum = {0};
    for (size_t i = 0; i < n; i++) {
        bucket_add(&sum, window[i]);
    }
    return sum;
}

static void window_shift(struct send_bucket *window, size_t n, uint64_t steps)
{
    size_t fresh = u64_min(steps, n);
    memmove(window + fresh, window, (n - fresh) * sizeof(*window));
    memset(window, 0, fresh * sizeof(*window));
}

static void window_refund(struct send_bucket *window, size_t n, uint64_t age, uint32_t recipients)
{
    if (age < n) {
        window[age].messages = (uint32_t)u64_minus(window[age].messages, 1);
        window[age].recipients = (uint32_t)u64_minus(window[age].recipients, recipients);
    }
}

enum err send_counter_get(const struct store *s, const struct key *k, uint64_t now_ms, struct send_counter *out)
{
    struct send_counter c = {.reset_ms = now_ms};
    TRY(store_optional(store_get_row(s, k, &c, sizeof(c))));
    window_shift(c.hour, SEND_HOUR_BUCKETS, buckets_between(c.newest_ms, now_ms, HOUR_BUCKET_MS));
    window_shift(c.day, SEND_DAY_BUCKETS, buckets_between(c.newest_ms, now_ms, DAY_BUCKET_MS));
    c.newest_ms = u64_max(c.newest_ms, now_ms);
    *out = c;
    return OK;
}

enum err send_counter_put(const struct store *s, const struct key *k, const struct send_counter *c)
{
    return store_put_row(s, k, c, sizeof(*c));
}

static bool is_above(uint64_t count, uint32_t limit)
{
    return limit != 0 && count > limit;
}

/* Rounded up, so that it is above a limit exactly when the share is. */
static uint32_t failed_percent(struct send_bucket day)
{
    if (day.recipients == 0) {
        return 0;
    }
    return (uint32_t)((100 * u64_min(day.failed, day.recipients) + day.recipients - 1) / day.recipients);
}

/* Apply stores the phrases of this file, so they can change only with a new level. */
static bool failures_are_within(struct send_bucket day, uint32_t limit, struct send_excess *out)
{
    if (day.recipients < SEND_FAILED_SAMPLE_MIN || !is_above(failed_percent(day), limit)) {
        return true;
    }
    phrase_format(&out->reason, CODED("limit.failed most", "more than %u %% of a day's recipients failed"), limit);
    return false;
}

static bool message_is_within(struct send_bucket hour, struct send_bucket day, const Pb__QueueLimits *limits,
                              uint32_t recipients, struct send_excess *out)
{
    if (is_above((uint64_t)hour.messages + 1, limits->messages_hour)) {
        phrase_format(&out->reason, CODED("limit.messages_hour most", "more than %u messages in an hour"),
                      limits->messages_hour);
    } else if (is_above((uint64_t)day.messages + 1, limits->messages_day)) {
        phrase_format(&out->reason, CODED("limit.messages_day most", "more than %u messages in a day"),
                      limits->messages_day);
    } else if (is_above((uint64_t)hour.recipients + recipients, limits->recipients_hour)) {
        phrase_format(&out->reason, CODED("limit.recipients_hour most", "more than %u recipients in an hour"),
                      limits->recipients_hour);
    } else if (is_above((uint64_t)day.recipients + recipients, limits->recipients_day)) {
        phrase_format(&out->reason, CODED("limit.recipients_day most", "more than %u recipients in a day"),
                      limits->recipients_day);
    } else {
        return failures_are_within(day, limits->failed_percent, out);
    }
    return false;
}

bool send_counter_take(struct send_counter *c, const Pb__QueueLimits *limits, uint32_t recipients,
                       struct send_excess *out)
{
    struct send_bucket hour = window_sum(c->hour, SEND_HOUR_BUCKETS);
    struct send_bucket day = window_sum(c->day, SEND_DAY_BUCKETS);
    if (!message_is_within(hour, day, limits, recipients, out)) {
        return false;
    }
    struct send_bucket message = {.messages = 1, .recipients = recipients};
    bucket_add(&c->hour[0], message);
    bucket_add(&c->day[0], message);
    c->failed_percent = limits->failed_percent;
    return true;
}

void send_counter_refund(struct send_counter *c, uint64_t counted_ms, uint32_t recipients)
{
    if (counted_ms < c->reset_ms) {
        return;
    }
    window_refund(c->hour, SEND_HOUR_BUCKETS, buckets_between(counted_ms, c->newest_ms, HOUR_BUCKET_MS), recipients);
    window_refund(c->day, SEND_DAY_BUCKETS, buckets_between(counted_ms, c->newest_ms, DAY_BUCKET_MS), recipients);
}

bool send_counter_fail(struct send_counter *c, uint64_t accepted_ms, uint32_t recipients, struct send_excess *out)
{
    uint64_t age = buckets_between(accepted_ms, c->newest_ms, DAY_BUCKET_MS);
    if (accepted_ms < c->reset_ms || age >= SEND_DAY_BUCKETS) {
        return true;
    }
    bucket_add(&c->day[age], (struct send_bucket){.failed = recipients});
    return failures_are_within(window_sum(c->day, SEND_DAY_BUCKETS), c->failed_percent, out);
}

void send_counter_reset(struct send_counter *c)
{
    uint64_t next_ms = c->newest_ms + 1; /* mail of this very millisecond came before */
    *c = (struct send_counter){.reset_ms = next_ms, .newest_ms = next_ms};
}

Pb__QueueLimits send_counter_used(const struct send_counter *c)
{
    struct send_bucket hour = window_sum(c->hour, SEND_HOUR_BUCKETS);
    struct send_bucket day = window_sum(c->day, SEND_DAY_BUCKETS);
    Pb__QueueLimits used = PB__QUEUE_LIMITS__INIT;
    used.messages_hour = hour.messages;
    used.messages_day = day.messages;
    used.recipients_hour = hour.recipients;
    used.recipients_day = day.recipients;
    used.failed_percent = failed_percent(day);
    return used;
}
