#include "storage/mailbox/kept_limit.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define KEPT_MESSAGE_WEIGHT 256
/* A client without MOVE expunges each message twice: once from its folder, and once from Trash. */
#define KEPT_LIMIT_FACTOR 2
/* An account without a quota counts as having this one. A POP3 user's mailbox is always small. */
#define KEPT_ASSUMED_QUOTA_BYTES (UINT64_C(512) * 1024 * 1024)

/* The peak is tracked in two periods, so that it can fall again. */
struct kept_peak_row {
    uint64_t since_ms; /* When the current period began. */
    uint64_t current;  /* The peak of the current period. */
    uint64_t earlier;  /* The peak of the period before it. No kept message is from a still earlier one. */
};

static_assert(sizeof(struct kept_peak_row) == 24, "rows are on disk");

static void kept_peak_key(struct key *k, const struct store *s, struct account_id a)
{
    key_account(k, s, a, ACCOUNT_KEPT_TOTAL);
    key_u8(k, 'p');
}

uint64_t kept_weight(uint64_t messages, uint64_t bytes)
{
    return bytes + messages * KEPT_MESSAGE_WEIGHT;
}

static enum err kept_weight_get(const struct store *s, struct account_id a, uint64_t *out)
{
    struct kept_totals totals;
    TRY(kept_totals_get(s, a, &totals));
    *out = kept_weight(totals.messages, totals.bytes);
    return OK;
}

/* Sets *out to whether the account has, or may still get, a kept message that was expunged at `ms` or earlier. */
static enum err kept_reaches_back_to(const struct store *s, struct account_id a, uint64_t ms, bool *out)
{
    struct kept_key oldest = {.ms = 0};
    struct kept_row row;
    SCOPED(kept_walk_close) struct kept_walk w = {.scan = {.c = NULL}};
    TRY(kept_walk_open(&w, s, a, &oldest));
    const enum err e = kept_walk_next(&w, &oldest, &row);
    TRY(store_optional(e));
    if (e == OK && oldest.ms <= ms) {
        *out = true;
        return OK;
    }
    return kept_is_pending(s, a, out);
}

enum err kept_limit_record(const struct store *s, struct account_id a, const struct account_row *row, uint64_t entry_ms)
{
    const uint64_t used = kept_weight(row->used_messages, row->used_bytes);
    struct kept_peak_row peak;
    struct key k;
    bool earlier_is_needed = false;
    kept_peak_key(&k, s, a);
    const enum err e = store_get_row(s, &k, &peak, sizeof(peak));
    if (e == ERR_NOTFOUND) { /* The first limit holds all that the account has. */
        uint64_t kept;
        TRY(kept_weight_get(s, a, &kept));
        peak = (struct kept_peak_row){.current = (kept + used + 1) / KEPT_LIMIT_FACTOR};
    } else {
        TRY(e);
        TRY(kept_reaches_back_to(s, a, peak.since_ms, &earlier_is_needed));
    }
    if (!earlier_is_needed) {
        peak = (struct kept_peak_row){.since_ms = entry_ms, .earlier = peak.current};
    } else if (used <= peak.current) {
        return OK;
    }
    peak.current = used;
    return store_put_row(s, &k, &peak, sizeof(peak));
}

enum err kept_limit_settle(const struct store *s, struct account_id a)
{
    struct kept_peak_row peak;
    struct key k;
    uint64_t kept;
    bool pending;
    kept_peak_key(&k, s, a);
    const enum err e = store_get_row(s, &k, &peak, sizeof(peak));
    if (e != OK) {
        return store_optional(e);
    }
    TRY(kept_weight_get(s, a, &kept));
    TRY(kept_is_pending(s, a, &pending));
    if (kept > 0 || pending) {
        return OK;
    }
    return store_del_must(s, &k);
}

static enum err kept_excess_get(const struct store *s, struct account_id a, const struct account_row *row,
                                struct kept_usage *io)
{
    struct kept_peak_row peak;
    struct key k;
    const uint64_t quota = row->quota_bytes != 0 ? row->quota_bytes : KEPT_ASSUMED_QUOTA_BYTES;
    kept_peak_key(&k, s, a);
    const enum err e = store_get_row(s, &k, &peak, sizeof(peak));
    if (e != OK) {
        return store_optional(e);
    }
    const uint64_t size = u64_min(u64_max(quota, u64_max(peak.current, peak.earlier)), UINT64_MAX / KEPT_LIMIT_FACTOR);
    io->excess = u64_minus(io->weight, KEPT_LIMIT_FACTOR * size);
    return OK;
}

enum err kept_limit_usage(const struct store *s, struct account_id a, const struct account_row *row,
                          struct kept_usage *out)
{
    struct kept_usage usage = {.weight = 0};
    if (row->state == ACCOUNT_LIVE || row->state == ACCOUNT_RESTORABLE) {
        TRY(kept_weight_get(s, a, &usage.weight));
    }
    if (row->state == ACCOUNT_RESTORABLE) { /* Even an empty account takes some space. */
        usage.weight += kept_weight(row->used_messages + 1, row->used_bytes);
    } else if (usage.weight > 0) {
        TRY(kept_excess_get(s, a, row, &usage));
    }
    *out = usage;
    return OK;
}
