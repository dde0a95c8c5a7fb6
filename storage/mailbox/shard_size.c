#include "storage/mailbox/shard_size.h"

#include "storage/mailbox/account_next.h"

#define ROWS_BYTES 1024 /* of an account, and of a message */

enum err shard_size_next(const struct store *s, uint64_t from, struct account_id *out, uint64_t *out_bytes)
{
    struct account_row row;
    for (struct account_id a; from != 0; from = a.v + 1) {
        TRY(account_next(s, from, &a, &row));
        if (row.state == ACCOUNT_LIVE || row.state == ACCOUNT_FENCED) {
            *out = a;
            *out_bytes = row.used_bytes + (row.used_messages + 1) * ROWS_BYTES;
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err shard_size_of_range(const struct store *s, uint64_t first, uint64_t last, uint64_t except,
                             struct shard_size *out)
{
    struct account_id a;
    uint64_t bytes;
    enum err e;
    *out = (struct shard_size){.bytes = 0};
    for (; (e = shard_size_next(s, first, &a, &bytes)) == OK && a.v <= last; first = a.v + 1) {
        if (a.v == except) {
            continue;
        }
        out->bytes += bytes;
        out->accounts++;
        if (bytes > out->largest_bytes) {
            out->largest = a;
            out->largest_bytes = bytes;
        }
    }
    return store_optional(e);
}

enum err shard_size_get(const struct store *s, struct shard_size *out)
{
    return shard_size_of_range(s, 1, UINT64_MAX, 0, out);
}

enum err shard_size_cut(const struct store *s, struct account_id stays, const uint64_t *parts, size_t n,
                        uint64_t *out_lasts)
{
    uint64_t goal = 0;
    uint64_t taken = 0;
    uint64_t last = 0;
    for (size_t i = 0; i < n; i++) {
        struct account_id a;
        uint64_t bytes;
        enum err e;
        goal += parts[i];
        for (uint64_t from = last + 1; (e = shard_size_next(s, from, &a, &bytes)) == OK; from = a.v + 1) {
            if (a.v == stays.v) {
                continue;
            }
            if (taken + bytes / 2 >= goal) { /* the run is nearer to its goal without this account */
                break;
            }
            taken += bytes;
            last = a.v;
        }
        TRY(store_optional(e));
        out_lasts[i] = last;
    }
    return OK;
}
