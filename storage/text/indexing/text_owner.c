/* The accounts that the index has rows of, and how they are dropped. */
#include "proto/base/kv_scope.h"
#include "storage/text/indexing/text_index.h"

#define DROP_TRANSACTIONS_MAX 20
#define OWNER_BYTES (STORE_PREFIX_BYTES + sizeof(uint64_t))

static void owner_key(struct key *k, const struct text_owner *owner)
{
    k->n = 0;
    key_bytes(k, owner->prefix, STORE_PREFIX_BYTES);
    key_u64(k, owner->account.v);
}

enum err text_index_next(struct kv *index, const struct text_owner *after, struct text_owner *out)
{
    SCOPED_TXN(t);
    SCOPED_CURSOR(c);
    struct key k;
    struct slice key;
    struct slice value;
    owner_key(&k, after);
    key_u8(&k, UINT8_MAX); /* above the letters of tables */
    TRY(kv_begin(index, false, &t));
    TRY(kv_cursor_open(t, &c));
    TRY(kv_cursor_seek(c, key_slice(&k), &key, &value));
    while (key.n <= OWNER_BYTES || key.p[STORE_PREFIX_BYTES - 1] != 'S' || memcmp(key.p, k.b, OWNER_BYTES) == 0) {
        TRY(kv_cursor_next(c, &key, &value));
    }
    memcpy(out->prefix, key.p, STORE_PREFIX_BYTES);
    out->account.v = get_be64(key.p + STORE_PREFIX_BYTES);
    return OK;
}

/* Heads lie before the content, so they go first: no search meets a segment that is half gone. */
static enum err drop_some_rows(struct kv *index, const struct key *prefix, bool *out_done)
{
    SCOPED_TXN(t);
    uint32_t budget = TEXT_DELETES_MAX;
    bool done = false;
    TRY(kv_begin(index, true, &t));
    TRY(store_del_range(&(struct store){.t = t}, prefix, &budget, &done));
    if (budget < TEXT_DELETES_MAX) {
        TRY(kv_commit(kv_txn_take(&t)));
    }
    *out_done = done;
    return OK;
}

static enum err drop_rows(struct kv *index, const struct key *prefix, bool *out_done)
{
    bool done = false;
    for (int i = 0; i < DROP_TRANSACTIONS_MAX && !done; i++) {
        TRY(drop_some_rows(index, prefix, &done));
    }
    *out_done = done;
    return OK;
}

enum err text_index_drop_account(struct kv *index, const struct text_owner *owner, bool *out_done)
{
    struct key k;
    owner_key(&k, owner);
    return drop_rows(index, &k, out_done);
}

enum err text_index_drop_replica(struct kv *index, const uint8_t prefix[STORE_PREFIX_BYTES], bool *out_done)
{
    struct key k = {.n = 0};
    key_bytes(&k, prefix, STORE_PREFIX_BYTES);
    return drop_rows(index, &k, out_done);
}
