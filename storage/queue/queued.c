#include "storage/queue/queued.h"

#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

_Static_assert(sizeof(struct queued_row) == 40, "rows are on disk");

static void queued_key(struct key *k, const struct store *s, struct account_id a, uint64_t email)
{
    key_account(k, s, a, ACCOUNT_QUEUED);
    key_u64(k, email);
}

enum err queued_decode(struct slice value, struct queued_row *out)
{
    if (value.n < sizeof(*out) || get_le32(value.p) != ROW_VERSION) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out, value.p, sizeof(*out));
    return OK;
}

enum err queued_get_row(const struct store *s, struct account_id a, uint64_t email, struct queued_row *out)
{
    struct key k;
    struct slice value;
    queued_key(&k, s, a, email);
    key_u16(&k, 0);
    TRY(store_get(s, &k, &value));
    return queued_decode(value, out);
}

enum err queued_get(const struct store *s, struct account_id a, uint64_t email, struct arena *arena,
                    struct queued_row *out, Pb__QueueMessage **out_message)
{
    struct key k;
    struct queued_row row;
    ProtobufCMessage *m;
    SCOPED_BUF(value, SIZE_MAX / 2);
    queued_key(&k, s, a, email);
    TRY(store_get_long(s, &k, &value));
    TRY(queued_decode(buf_slice(&value), &row));
    struct slice packed = slice_sub(buf_slice(&value), sizeof(row), value.len);
    TRY(pb_unpack_stored(&pb__queue_message__descriptor, packed, arena, &m));
    *out = row;
    *out_message = (Pb__QueueMessage *)m;
    return OK;
}

enum err queued_first(const struct store *s, struct account_id a, uint64_t *out_email)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, s, a, ACCOUNT_QUEUED);
    TRY(scan_open(&sc, s, &prefix));
    TRY(scan_next(&sc, &rest, &value));
    if (rest.n != QUEUED_KEY_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out_email = get_be64(rest.p);
    return OK;
}

enum err queued_find_old(const struct store *s, uint32_t flag, uint64_t before_ms, uint64_t *out_email)
{
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, s, (struct account_id){0}, ACCOUNT_QUEUED);
    TRY(scan_open(&sc, s, &prefix));
    for (unsigned i = 0; i < QUEUED_FIND_ROWS_MAX; i++) {
        struct slice rest;
        struct slice value;
        struct queued_row row;
        TRY(scan_next(&sc, &rest, &value));
        if (rest.n != QUEUED_KEY_BYTES || get_be16(rest.p + 8) != 0) { /* Only a row's first piece has the flags. */
            continue;
        }
        TRY(queued_decode(value, &row));
        if (row.accepted_ms >= before_ms) {
            break;
        }
        if ((row.flags & flag) != 0) {
            *out_email = get_be64(rest.p);
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err queued_put(const struct store *s, struct account_id a, uint64_t email, const struct queued_row *row,
                    const Pb__QueueMessage *message)
{
    struct key k;
    SCOPED_BUF(value, SIZE_MAX / 2);
    TRY(buf_append(&value, row, sizeof(*row)));
    TRY(pb_pack(&message->base, &value));
    queued_key(&k, s, a, email);
    return store_put_long(s, &k, buf_slice(&value));
}

enum err queued_del(const struct store *s, struct account_id a, uint64_t email)
{
    struct key k;
    queued_key(&k, s, a, email);
    return store_del_long(s, &k);
}

enum err queued_bytes_get(const struct store *s, struct account_id a, uint64_t *out)
{
    struct key k;
    uint64_t bytes = 0;
    key_account(&k, s, a, ACCOUNT_QUEUED_BYTES);
    TRY(store_optional(store_get_row(s, &k, &bytes, sizeof(bytes))));
    *out = bytes;
    return OK;
}

enum err queued_bytes_put(const struct store *s, struct account_id a, uint64_t bytes)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_QUEUED_BYTES);
    if (bytes == 0) {
        return store_del_any(s, &k);
    }
    return store_put_row(s, &k, &bytes, sizeof(bytes));
}
