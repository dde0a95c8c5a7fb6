#include "storage/queue/future_release.h"

#include "proto/base/calendar.h"
#include "proto/base/minmax.h"

_Static_assert(sizeof(struct future_release) == 1032, "rows are on disk");

enum err future_release_get(const struct store *s, struct account_id a, uint64_t now_ms, struct future_release *out)
{
    struct key k;
    struct future_release stored = {.first_day = 0};
    key_account(&k, s, a, ACCOUNT_SCHEDULED);
    TRY(store_optional(store_get_row(s, &k, &stored, sizeof(stored))));
    uint64_t over = u64_minus(now_ms / DAY_MS, stored.first_day);
    *out = (struct future_release){.first_day = stored.first_day + over};
    for (uint64_t i = over; i < FUTURE_RELEASE_DAYS; i++) {
        out->days[i - over] = stored.days[i];
    }
    return OK;
}

enum err future_release_put(const struct store *s, struct account_id a, const struct future_release *scheduled)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_SCHEDULED);
    return store_put_row(s, &k, scheduled, sizeof(*scheduled));
}

enum err future_release_del(const struct store *s, struct account_id a)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_SCHEDULED);
    return store_del_any(s, &k);
}

static void use_add(struct future_release_use *to, struct future_release_use more)
{
    to->messages += more.messages;
    to->recipients += more.recipients;
    to->local_messages += more.local_messages;
    to->local_bytes += more.local_bytes;
}

static bool exceeds(uint64_t count, uint32_t hour_limit, uint32_t day_limit)
{
    return (hour_limit != 0 && count > hour_limit) || (day_limit != 0 && count > day_limit);
}

enum err future_release_take(struct future_release *scheduled, uint64_t release_ms, struct future_release_use message,
                             const Pb__QueueLimits *limits)
{
    struct future_release_use all = message;
    for (size_t i = 0; i < FUTURE_RELEASE_DAYS; i++) {
        use_add(&all, scheduled->days[i]);
    }
    if (all.local_messages > FUTURE_RELEASE_LOCAL_MESSAGES_MAX || all.local_bytes > FUTURE_RELEASE_LOCAL_BYTES_MAX) {
        return ERR_QUOTA;
    }
    if (limits != NULL && (exceeds(all.messages, limits->messages_hour, limits->messages_day) ||
                           exceeds(all.recipients, limits->recipients_hour, limits->recipients_day))) {
        return ERR_QUOTA;
    }
    uint64_t day = u64_minus(release_ms / DAY_MS, scheduled->first_day);
    use_add(&scheduled->days[u64_min(day, FUTURE_RELEASE_DAYS - 1)], message);
    return OK;
}
