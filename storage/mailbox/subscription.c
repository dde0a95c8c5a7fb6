#include "storage/mailbox/subscription.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "storage/mailbox/subscription_index.h"

static void hash_key(struct key *k, const struct store *s, struct account_id a, struct slice name)
{
    key_account(k, s, a, ACCOUNT_SUBSCRIBED);
    key_u64(k, hash_stable(name.p, name.n));
}

static void name_key(struct key *k, const struct store *s, struct account_id a, struct slice name, uint8_t sequence)
{
    hash_key(k, s, a, name);
    key_u8(k, sequence);
}

/* The name's sequence number, or the first free one with ERR_NOTFOUND, or ERR_LIMIT. */
static enum err subscription_find(const struct store *s, struct account_id a, struct slice name, uint8_t *out_sequence)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    enum err e;
    uint8_t room = 0;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    hash_key(&prefix, s, a, name);
    TRY(scan_open(&sc, s, &prefix));
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        if (rest.n != 1) {
            return ERR_HERE(ERR_CORRUPT);
        }
        if (slice_eq(value, name)) {
            *out_sequence = rest.p[0];
            return OK;
        }
        room = (uint8_t)(room + (rest.p[0] == room));
    }
    TRY(store_optional(e));
    *out_sequence = room;
    if (room >= SUBSCRIPTION_COLLISIONS_MAX) {
        return ERR_LIMIT;
    }
    return ERR_NOTFOUND;
}

enum err subscription_has(const struct store *s, struct account_id a, struct slice name, bool *out)
{
    uint8_t sequence;
    enum err e = subscription_find(s, a, name, &sequence);
    if (e != OK && e != ERR_NOTFOUND && e != ERR_LIMIT) {
        return e;
    }
    *out = e == OK;
    return OK;
}

enum err subscription_check(const struct store *s, struct account_id a, struct slice name)
{
    uint8_t sequence;
    return store_optional(subscription_find(s, a, name, &sequence));
}

/* Turns the key of the subscription's own row into that of its row in the index. */
static void name_index_key(struct key *io, const struct store *s, struct account_id a, struct slice name)
{
    const struct key own = *io;
    subscription_index_key(io, s, a, name, slice_sub(key_slice(&own), own.n - SUBSCRIPTION_ID_BYTES, own.n));
}

enum err subscription_add(const struct store *s, struct account_id a, struct account_row *acct, struct slice name,
                          uint8_t level)
{
    bool indexed;
    uint8_t sequence;
    struct key k;
    enum err e = subscription_find(s, a, name, &sequence);
    if (e == ERR_LIMIT) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    name_key(&k, s, a, name, sequence);
    TRY(store_put(s, &k, name));
    acct->subscriptions++;
    TRY(subscription_index_exists(s, a, &indexed));
    if (indexed) {
        name_index_key(&k, s, a, name);
        return store_put(s, &k, slice_str(""));
    }
    if (level >= LEVEL_SUBSCRIBED_NAMES && acct->subscriptions >= SUBSCRIPTION_INDEX_FROM) {
        return subscription_index_make(s, a);
    }
    return OK;
}

enum err subscription_remove(const struct store *s, struct account_id a, struct account_row *acct, struct slice name)
{
    uint8_t sequence;
    struct key k;
    enum err e = subscription_find(s, a, name, &sequence);
    if (e == ERR_NOTFOUND || e == ERR_LIMIT) {
        return OK;
    }
    TRY(e);
    name_key(&k, s, a, name, sequence);
    TRY(store_del_must(s, &k));
    acct->subscriptions--;
    name_index_key(&k, s, a, name);
    return store_del_any(s, &k);
}
