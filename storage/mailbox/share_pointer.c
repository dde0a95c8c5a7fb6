#include "storage/mailbox/share_pointer.h"

#include "proto/base/scope.h"
#include "proto/mail/rights.h"
#include "storage/mailbox/secret.h"

static void pointer_key(struct key *k, const struct store *s, struct account_id guest, uint64_t owner)
{
    key_account(k, s, guest, ACCOUNT_SHARE_POINTERS);
    key_u64(k, owner);
}

enum err account_pointer_new(struct arena *arena, uint64_t account, struct slice address, Pb__AccountPointer **out)
{
    Pb__AccountPointer *p = arena_alloc(arena, sizeof(*p));
    char *text = arena_slice_str(arena, address);
    if (p == NULL || text == NULL) {
        return ERR_NOMEM;
    }
    pb__account_pointer__init(p);
    p->account = account;
    p->address = text;
    *out = p;
    return OK;
}

bool share_pointer_is_valid(struct slice rest, struct slice value)
{
    return rest.n == sizeof(uint64_t) && get_be64(rest.p) != 0 && value.n > SHARE_POINTER_HEAD_BYTES &&
           value.n <= SHARE_POINTER_HEAD_BYTES + SECRET_NAME_BYTES_MAX;
}

static enum err pointer_take(struct slice rest, struct slice value, struct arena *arena, struct share_pointers *io)
{
    Pb__AccountPointer *p;
    if (!share_pointer_is_valid(rest, value) || io->n == SHARE_POINTERS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(account_pointer_new(arena, get_be64(rest.p), slice_sub(value, SHARE_POINTER_HEAD_BYTES, value.n), &p));
    p->generation = get_le64(value.p);
    io->list[io->n++] = p;
    return OK;
}

enum err share_pointers_get(const struct store *s, struct account_id guest, struct arena *arena,
                            struct share_pointers *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    *out = (struct share_pointers){.list = arena_calloc(arena, SHARE_POINTERS_MAX, sizeof(*out->list))};
    TRY_ALLOC(out->list);
    key_account(&k, s, guest, ACCOUNT_SHARE_POINTERS);
    TRY(scan_open(&sc, s, &k));
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        TRY(pointer_take(rest, value, arena, out));
    }
    return store_optional(e);
}

enum err share_pointers_exist(const struct store *s, struct account_id guest, bool *out)
{
    struct key k;
    bool empty;
    key_account(&k, s, guest, ACCOUNT_SHARE_POINTERS);
    TRY(store_range_empty(s, &k, &empty));
    *out = !empty;
    return OK;
}

enum err share_pointer_put(const struct store *s, struct account_id guest, const Pb__AccountPointer *p)
{
    struct key k;
    uint8_t *value;
    const size_t n = strlen(p->address);
    pointer_key(&k, s, guest, p->account);
    TRY(kv_reserve(s->t, key_slice(&k), SHARE_POINTER_HEAD_BYTES + n, &value));
    put_le64(value, p->generation);
    memcpy(value + SHARE_POINTER_HEAD_BYTES, p->address, n);
    return OK;
}

enum err share_pointer_del(const struct store *s, struct account_id guest, uint64_t owner)
{
    struct key k;
    pointer_key(&k, s, guest, owner);
    return store_del_must(s, &k);
}
