#include "storage/mailbox/subscription_index.h"

#include "proto/base/scope.h"

void subscription_index_key(struct key *k, const struct store *s, struct account_id a, struct slice name,
                            struct slice id)
{
    key_account(k, s, a, ACCOUNT_SUBSCRIBED_NAMES);
    key_bytes(k, name.p, slice_sub(name, 0, SUBSCRIPTION_INDEX_NAME_BYTES).n);
    key_u8(k, 0);
    key_bytes(k, id.p, id.n);
}

enum err subscription_index_exists(const struct store *s, struct account_id a, bool *out)
{
    struct key k;
    bool empty;
    key_account(&k, s, a, ACCOUNT_SUBSCRIBED_NAMES);
    TRY(store_range_empty(s, &k, &empty));
    *out = !empty;
    return OK;
}

/* --- making --- */

/* Gives the key in the index for the next subscription from *io_at on, and moves that behind it. ERR_NOTFOUND. */
static enum err key_next(const struct store *s, struct account_id a, struct key *io_at, struct key *out)
{
    struct key table;
    struct slice id;
    struct slice name;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&table, s, a, ACCOUNT_SUBSCRIBED);
    TRY(scan_open(&sc, s, &table));
    TRY(scan_seek(&sc, io_at, &id, &name));
    if (id.n != SUBSCRIPTION_ID_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    subscription_index_key(out, s, a, name, id);
    *io_at = table;
    key_bytes(io_at, id.p, id.n);
    key_u8(io_at, 0);
    return OK;
}

enum err subscription_index_make(const struct store *s, struct account_id a)
{
    struct key at;
    struct key k;
    enum err e;
    key_account(&at, s, a, ACCOUNT_SUBSCRIBED);
    while ((e = key_next(s, a, &at, &k)) == OK) {
        TRY(store_put(s, &k, slice_str("")));
    }
    return store_optional(e);
}

/* --- walking --- */

static enum err name_get(const struct subscription_walk *w, struct slice place, struct slice *out)
{
    struct key k;
    if (place.n < SUBSCRIPTION_INDEX_KEY_BYTES_MIN || place.n > SUBSCRIPTION_INDEX_KEY_BYTES_MAX ||
        place.p[place.n - 1 - SUBSCRIPTION_ID_BYTES] != 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (place.n < SUBSCRIPTION_INDEX_KEY_BYTES_MAX) {
        *out = slice_sub(place, 0, place.n - 1 - SUBSCRIPTION_ID_BYTES);
        return OK;
    }
    key_account(&k, w->store, w->account, ACCOUNT_SUBSCRIBED);
    key_bytes(&k, place.p + place.n - SUBSCRIPTION_ID_BYTES, SUBSCRIPTION_ID_BYTES);
    return store_required(store_get(w->store, &k, out));
}

/* Where the name's ancestor at this depth ends; the name's end if it is not deeper. */
static size_t ancestor_bytes(struct slice name, size_t depth)
{
    size_t at = 0;
    while (at < name.n && (name.p[at] != '/' || --depth > 0)) {
        at++;
    }
    return at;
}

/* Visits the row if it is wanted, and appends to the key where the walk goes on. ERR_NOTFOUND: nowhere. */
static enum err row_take(const struct subscription_walk *w, struct slice place, struct key *io_next)
{
    struct slice name;
    TRY(name_get(w, place, &name));
    const struct slice indexed = slice_sub(place, 0, place.n - 1 - SUBSCRIPTION_ID_BYTES);
    if (!folder_ranges_reach(w->ranges, indexed)) {
        const struct slice next = folder_ranges_after(w->ranges, indexed);
        key_bytes(io_next, next.p, next.n);
        return next.n > 0 ? OK : ERR_NOTFOUND;
    }
    const size_t ancestor = ancestor_bytes(indexed, folder_ranges_depth(w->ranges, indexed));
    if (ancestor < indexed.n) {
        key_bytes(io_next, indexed.p, ancestor);
        key_u8(io_next, '/' + 1);
    } else {
        key_bytes(io_next, place.p, place.n);
        key_u8(io_next, 0);
    }
    return w->visit(w->ctx, place, name);
}

enum err subscription_index_walk(const struct subscription_walk *w, struct slice after)
{
    struct key at;
    enum err e = OK;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&at, w->store, w->account, ACCOUNT_SUBSCRIBED_NAMES);
    TRY(scan_open(&sc, w->store, &at));
    key_bytes(&at, after.p, after.n);
    key_u8(&at, 0);
    while (e == OK) {
        struct slice place;
        struct slice value;
        e = scan_seek(&sc, &at, &place, &value);
        if (e == OK) {
            at.n = sc.prefix.n;
            e = row_take(w, place, &at);
        }
    }
    return store_optional(e);
}
