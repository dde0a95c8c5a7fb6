#include "storage/mailbox/imported.h"

#include "proto/base/scope.h"

static void imported_key(struct key *k, const struct store *s, struct account_id a, struct imported_id id)
{
    key_account(k, s, a, ACCOUNT_IMPORTED);
    key_u32(k, id.uidvalidity);
    key_u32(k, id.mailbox);
}

enum err imported_get(const struct store *s, struct account_id a, struct imported_id id, struct buf *row,
                      struct imported_folder *out)
{
    struct key k;
    imported_key(&k, s, a, id);
    buf_reset(row);
    enum err e = store_get_long(s, &k, row);
    if (e == ERR_LIMIT) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(e);
    const struct slice v = buf_slice(row);
    if (v.n <= IMPORTED_HEAD_BYTES || v.p[4] > IMPORT_CHANGE_TOKEN_BYTES_MAX || v.n - IMPORTED_HEAD_BYTES <= v.p[4]) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const size_t name_at = IMPORTED_HEAD_BYTES + (size_t)v.p[4];
    *out = (struct imported_folder){.id = id,
                                    .mark = get_le32(v.p),
                                    .change_token = slice_sub(v, IMPORTED_HEAD_BYTES, name_at),
                                    .name = slice_sub(v, name_at, v.n)};
    return OK;
}

enum err imported_find(const struct store *s, struct account_id a, uint32_t uidvalidity, struct slice name,
                       struct buf *row, struct imported_folder *out)
{
    struct imported_id at = {.uidvalidity = uidvalidity};
    struct imported_id found = at;
    enum err e;
    while ((e = imported_next(s, a, &at)) == OK && at.uidvalidity == uidvalidity) {
        struct imported_folder f;
        TRY(store_required(imported_get(s, a, at, row, &f)));
        if (slice_eq(f.name, name)) {
            found = at;
        }
    }
    TRY(store_optional(e));
    return imported_get(s, a, found, row, out);
}

enum err imported_put(const struct store *s, struct account_id a, const struct imported_folder *f)
{
    struct key k;
    uint8_t head[IMPORTED_HEAD_BYTES];
    SCOPED_BUF(row, SIZE_MAX / 2);
    put_le32(head, f->mark);
    head[4] = (uint8_t)f->change_token.n;
    TRY(buf_append(&row, head, sizeof(head)));
    TRY(buf_append_slice(&row, f->change_token));
    TRY(buf_append_slice(&row, f->name));
    imported_key(&k, s, a, f->id);
    TRY(store_del_long(s, &k));
    return store_put_long(s, &k, buf_slice(&row));
}

enum err imported_del(const struct store *s, struct account_id a, struct imported_id id)
{
    struct key k;
    imported_key(&k, s, a, id);
    return store_del_long(s, &k);
}

enum err imported_next(const struct store *s, struct account_id a, struct imported_id *io)
{
    struct key prefix;
    struct key at;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, s, a, ACCOUNT_IMPORTED);
    imported_key(&at, s, a, *io);
    key_u32(&at, UINT32_MAX); /* behind all its pieces */
    TRY(scan_open(&sc, s, &prefix));
    TRY(scan_seek(&sc, &at, &rest, &value));
    if (rest.n != IMPORTED_KEY_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *io = (struct imported_id){get_be32(rest.p), get_be32(rest.p + 4)};
    return OK;
}

enum err imported_has(const struct store *s, struct account_id a, uint32_t uidvalidity, bool *out)
{
    struct imported_id at = {.uidvalidity = uidvalidity};
    enum err e = imported_next(s, a, &at);
    *out = e == OK && at.uidvalidity == uidvalidity;
    return store_optional(e);
}
