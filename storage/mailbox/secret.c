#include "storage/mailbox/secret.h"

#include "proto/base/scope.h"
#include "proto/schema/op.pb-c.h"
#include "storage/mailbox/pb.h"

#define HEAD_BYTES 10
#define UNPACKED_BYTES_MAX (1024 * 1024)

enum err secret_get(const struct store *s, struct account_id a, struct secret *out)
{
    struct key k;
    struct slice v;
    key_account(&k, s, a, ACCOUNT_SECRET);
    TRY(store_get(s, &k, &v));
    if (v.n < HEAD_BYTES || v.n - HEAD_BYTES < get_le16(v.p + 8)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    size_t name_n = get_le16(v.p + 8);
    if (name_n > SECRET_NAME_BYTES_MAX || v.n - HEAD_BYTES - name_n > SECRET_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->version = get_le64(v.p);
    out->name = slice_sub(v, HEAD_BYTES, HEAD_BYTES + name_n);
    out->credentials = slice_sub(v, HEAD_BYTES + name_n, v.n);
    return OK;
}

enum err secret_put(const struct store *s, struct account_id a, const struct secret *v)
{
    struct key k;
    uint8_t *p;
    ASSERT(v->name.n <= SECRET_NAME_BYTES_MAX && v->credentials.n <= SECRET_BYTES_MAX);
    key_account(&k, s, a, ACCOUNT_SECRET);
    TRY(kv_reserve(s->t, key_slice(&k), HEAD_BYTES + v->name.n + v->credentials.n, &p));
    put_le64(p, v->version);
    put_le16(p + 8, (uint16_t)v->name.n);
    memcpy(p + HEAD_BYTES, v->name.p, v->name.n);
    if (v->credentials.n > 0) {
        memcpy(p + HEAD_BYTES + v->name.n, v->credentials.p, v->credentials.n);
    }
    return OK;
}

enum err secret_namespace(const struct store *s, struct account_id a, struct folder_namespace *out)
{
    struct secret row;
    ProtobufCMessage *credentials;
    SCOPED_ARENA(arena, UNPACKED_BYTES_MAX);
    TRY(secret_get(s, a, &row));
    TRY(pb_unpack_stored(&pb__credentials__descriptor, row.credentials, &arena, &credentials));
    *out = namespace_of(((const Pb__Credentials *)(const void *)credentials)->folder_namespace);
    return OK;
}
