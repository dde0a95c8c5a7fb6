#include "storage/apply/account/purge_queue.h"

static void queue_key(struct key *k, const struct store *s, struct account_id a, uint32_t mailbox)
{
    key_shard(k, s, SHARD_PURGE);
    key_u64(k, a.v);
    key_u32(k, mailbox);
}

enum err purge_queue_put(const struct store *s, struct account_id a, uint32_t mailbox, const struct purge_queued *q)
{
    struct key k;
    uint8_t *p;
    struct slice name = q->keep_as;
    queue_key(&k, s, a, mailbox);
    TRY(kv_reserve(s->t, key_slice(&k), sizeof(q->entry_ms) + name.n, &p));
    put_le64(p, q->entry_ms);
    memcpy(p + sizeof(q->entry_ms), name.n == 0 ? (const void *)"" : name.p, name.n);
    return OK;
}

enum err purge_queue_get(const struct store *s, struct account_id a, uint32_t mailbox, struct purge_queued *out)
{
    struct key k;
    struct slice v;
    queue_key(&k, s, a, mailbox);
    TRY(store_get(s, &k, &v));
    if (v.n < sizeof(out->entry_ms)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->entry_ms = get_le64(v.p);
    out->keep_as = slice_sub(v, sizeof(out->entry_ms), v.n);
    return OK;
}

enum err purge_queue_del(const struct store *s, struct account_id a, uint32_t mailbox)
{
    struct key k;
    queue_key(&k, s, a, mailbox);
    return store_del_must(s, &k);
}
