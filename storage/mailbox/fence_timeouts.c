#include "storage/mailbox/fence_timeouts.h"

static enum err fence_timeouts_get(const struct store *s, struct account_id a, uint64_t messages, uint64_t *out)
{
    struct key k;
    struct fence_timeouts_row row = {.timeouts = 0};
    key_account(&k, s, a, ACCOUNT_FENCE_TIMEOUTS);
    TRY(store_optional(store_get_row(s, &k, &row, sizeof(row))));
    if (messages < row.messages / 2) {
        row.timeouts = 0;
    }
    *out = row.timeouts;
    return OK;
}

enum err fence_timeouts_add(const struct store *s, struct account_id a, uint64_t messages)
{
    struct key k;
    struct fence_timeouts_row row = {.messages = messages};
    TRY(fence_timeouts_get(s, a, messages, &row.timeouts));
    row.timeouts++;
    key_account(&k, s, a, ACCOUNT_FENCE_TIMEOUTS);
    return store_put_row(s, &k, &row, sizeof(row));
}

enum err fence_timeouts_exceeded(const struct store *s, struct account_id a, uint64_t messages, bool *out)
{
    uint64_t timeouts;
    TRY(fence_timeouts_get(s, a, messages, &timeouts));
    const bool is_large = messages >= FENCE_TIMEOUTS_LARGE_MESSAGES;
    *out = timeouts >= FENCE_TIMEOUTS_SMALL_MAX || (is_large && timeouts >= FENCE_TIMEOUTS_LARGE_MAX);
    return OK;
}

enum err fence_timeouts_del(const struct store *s, struct account_id a)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_FENCE_TIMEOUTS);
    return store_del_any(s, &k);
}
