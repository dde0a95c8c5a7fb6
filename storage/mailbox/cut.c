#include "storage/mailbox/cut.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/content.h"

static const struct account_id shard_account = {0};

static void cut_key(struct key *k, const struct store *s, struct account_id a, uint8_t kind, const struct u128 *id)
{
    key_account(k, s, a, ACCOUNT_FAILOVER);
    key_u8(k, kind);
    key_bytes(k, id->b, sizeof(id->b));
}

enum err cut_put(const struct store *s, const struct u128 *cluster, const struct cut *cut)
{
    const uint64_t value[] = {cut->next_email, cut->index};
    struct key k;
    cut_key(&k, s, (struct account_id){cut->account}, 'c', cluster);
    return store_put_row(s, &k, value, sizeof(value));
}

enum err cut_get(const struct store *s, struct account_id a, const struct u128 *cluster, struct cut *out)
{
    uint64_t value[2];
    struct key k;
    cut_key(&k, s, a, 'c', cluster);
    TRY(store_get_row(s, &k, value, sizeof(value)));
    *out = (struct cut){.account = a.v, .next_email = value[0], .index = value[1]};
    return OK;
}

enum err cut_inherited_put(const struct store *s, const struct u128 *digest)
{
    struct key k;
    cut_key(&k, s, shard_account, 'i', digest);
    return store_put(s, &k, slice_str(""));
}

enum err cut_inherited_next(const struct store *s, struct u128 *io_digest)
{
    struct key at;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    cut_key(&at, s, shard_account, 'i', io_digest);
    struct key prefix = at;
    prefix.n -= sizeof(io_digest->b);
    key_u8(&at, 0);
    TRY(scan_open(&sc, s, &prefix));
    TRY(scan_seek(&sc, &at, &rest, &value));
    if (rest.n != sizeof(io_digest->b)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(io_digest->b, rest.p, rest.n);
    return OK;
}

enum err cut_late_put(const struct store *s, struct account_id a, const struct u128 *key)
{
    struct key k;
    cut_key(&k, s, a, 'l', key);
    return store_put(s, &k, slice_str(""));
}

enum err cut_late_has(const struct store *s, struct account_id a, const struct u128 *key, bool *out)
{
    struct key k;
    struct slice value;
    cut_key(&k, s, a, 'l', key);
    const enum err e = store_get(s, &k, &value);
    *out = e == OK;
    return store_optional(e);
}

enum err cut_digest_of(const struct store *s, struct body_ref body, struct u128 *out)
{
    struct u128 digest = {{0}};
    SCOPED_BUF(octets, SIZE_MAX / 2);
    for (uint64_t at = 0; at < body.bytes; at += LATE_DIGEST_STEP_BYTES) {
        buf_reset(&octets);
        TRY(store_required(content_body_read(s, body, at, u64_min(body.bytes - at, LATE_DIGEST_STEP_BYTES), &octets)));
        digest = late_digest_extend(digest, buf_slice(&octets));
    }
    *out = digest;
    return OK;
}
