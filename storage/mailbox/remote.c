#include "storage/mailbox/remote.h"

#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

enum err remote_get(const struct store *s, struct account_id a, uint64_t now_ms, struct arena *arena, Pb__Remote **out)
{
    struct key k;
    struct slice v;
    ProtobufCMessage *message;
    key_account(&k, s, a, ACCOUNT_REMOTE);
    enum err e = store_get(s, &k, &v);
    if (e == ERR_NOTFOUND) {
        *out = NULL;
        return OK;
    }
    TRY(e);
    TRY(pb_unpack_stored(&pb__remote__descriptor, v, arena, &message));
    *out = (Pb__Remote *)message;
    (*out)->frozen = now_ms < (*out)->freeze_end_ms;
    return OK;
}

enum err remote_put(const struct store *s, struct account_id a, const Pb__Remote *r)
{
    struct key k;
    uint8_t *p;
    Pb__Remote row = *r;
    row.frozen = false;
    key_account(&k, s, a, ACCOUNT_REMOTE);
    TRY(kv_reserve(s->t, key_slice(&k), pb__remote__get_packed_size(&row), &p));
    (void)pb__remote__pack(&row, p);
    return OK;
}

enum err remote_is_remote(const struct store *s, struct account_id a, bool *out)
{
    Pb__Remote *r;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(remote_get(s, a, 0, &arena, &r));
    *out = r != NULL && r->remote;
    return OK;
}
