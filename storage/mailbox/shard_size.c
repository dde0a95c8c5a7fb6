#include "storage/mailbox/shard_size.h"

#include "storage/mailbox/account_next.h"
#include "storage/mailbox/fence_timeouts.h"

#define ROWS_BYTES 1024 /* of an account, and of a message */

struct sized_account {
    struct account_id id;
    uint64_t bytes;
    uint64_t messages;
};

/* The first account of the shard with this number or a higher one, other than `except`. ERR_NOTFOUND. */
static enum err sized_account_next(const struct store *s, uint64_t from, uint64_t except, struct sized_account *out)
{
    struct account_row row;
    for (struct account_id a; from != 0; from = a.v + 1) {
        TRY(account_next(s, from, &a, &row));
        if (a.v != except && (row.state == ACCOUNT_LIVE || row.state == ACCOUNT_FENCED)) {
            *out = (struct sized_account){a, row.used_bytes + (row.used_messages + 1) * ROWS_BYTES, row.used_messages};
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err shard_size_next_movable(const struct store *s, uint64_t from, uint64_t stays, struct account_id *out,
                                 uint64_t *out_bytes)
{
    struct sized_account a;
    for (bool left_behind = true; left_behind; from = a.id.v + 1) {
        TRY(sized_account_next(s, from, stays, &a));
        TRY(fence_timeouts_exceeded(s, a.id, a.messages, &left_behind));
    }
    *out = a.id;
    *out_bytes = a.bytes;
    return OK;
}

enum err shard_size_remaining(const struct store *s, uint64_t first, uint64_t last, uint64_t stays,
                              struct shard_remaining *out)
{
    struct sized_account a;
    enum err e;
    *out = (struct shard_remaining){.movable = 0};
    for (; (e = sized_account_next(s, first, stays, &a)) == OK && a.id.v <= last; first = a.id.v + 1) {
        bool left_behind;
        TRY(fence_timeouts_exceeded(s, a.id, a.messages, &left_behind));
        out->movable += !left_behind;
        if (left_behind && out->n_left_behind < SHARD_LEFT_BEHIND_MAX) {
            out->left_behind[out->n_left_behind++] = a.id.v;
        }
    }
    return store_optional(e);
}

enum err shard_size_get(const struct store *s, struct shard_size *out)
{
    struct sized_account a;
    enum err e;
    *out = (struct shard_size){.bytes = 0};
    for (uint64_t from = 1; (e = sized_account_next(s, from, 0, &a)) == OK; from = a.id.v + 1) {
        out->bytes += a.bytes;
        out->accounts++;
        if (a.bytes > out->largest_bytes) {
            out->largest = a.id;
            out->largest_bytes = a.bytes;
        }
    }
    return store_optional(e);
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
        for (uint64_t from = last + 1; (e = shard_size_next_movable(s, from, stays.v, &a, &bytes)) == OK;
             from = a.v + 1) {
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
