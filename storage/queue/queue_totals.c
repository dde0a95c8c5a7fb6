#include "storage/queue/queue_totals.h"

_Static_assert(sizeof(struct queue_totals) == 88, "rows are on disk");

enum err queue_totals_get(const struct store *s, struct queue_totals *out)
{
    struct key k;
    struct queue_totals totals = {0};
    key_shard(&k, s, SHARD_QUEUE_TOTAL);
    TRY(store_optional(store_get_row(s, &k, &totals, sizeof(totals))));
    *out = totals;
    return OK;
}

enum err queue_totals_put(const struct store *s, const struct queue_totals *totals)
{
    struct key k;
    key_shard(&k, s, SHARD_QUEUE_TOTAL);
    return store_put_row(s, &k, totals, sizeof(*totals));
}

void queue_totals_add_message(struct queue_totals *totals, uint32_t bytes)
{
    totals->messages++;
    totals->bytes += bytes;
}

void queue_totals_remove_message(struct queue_totals *totals, uint32_t bytes)
{
    totals->messages--;
    totals->bytes -= bytes;
}

void queue_totals_add(struct queue_totals *totals, const struct parcel_row *row)
{
    if (parcel_is_notice(row)) {
        totals->notices++;
        return;
    }
    totals->parcels[row->state]++;
    totals->recipients[row->state] += row->recipients;
}

void queue_totals_remove(struct queue_totals *totals, const struct parcel_row *row)
{
    if (parcel_is_notice(row)) {
        totals->notices--;
        return;
    }
    totals->parcels[row->state]--;
    totals->recipients[row->state] -= row->recipients;
}
