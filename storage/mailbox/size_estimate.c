#include "storage/mailbox/size_estimate.h"

static void size_estimate_key(struct key *k, const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid)
{
    key_mailbox(k, s, a, ACCOUNT_ESTIMATES, mailbox);
    key_u32(k, uid);
}

enum err size_estimate_get(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid, uint32_t *out)
{
    struct key k;
    struct slice value;
    size_estimate_key(&k, s, a, mailbox, uid);
    const enum err e = store_get(s, &k, &value);
    if (e == ERR_NOTFOUND) {
        *out = 0;
        return OK;
    }
    TRY(e);
    if (value.n != SIZE_ESTIMATE_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = get_le32(value.p);
    return OK;
}

enum err size_estimate_put(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid,
                           uint32_t estimate)
{
    struct key k;
    uint8_t value[SIZE_ESTIMATE_BYTES];
    size_estimate_key(&k, s, a, mailbox, uid);
    if (estimate == 0) {
        return store_del_any(s, &k);
    }
    put_le32(value, estimate);
    return store_put(s, &k, slice_make(value, sizeof(value)));
}
