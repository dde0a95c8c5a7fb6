#include "storage/apply/copy/cross_copy.h"

#include "proto/base/plant.h"
#include "proto/base/scope.h"

/* --- keys --- */

enum err cross_key_of(uint64_t account, ProtobufCBinaryData id, struct cross_key *out)
{
    if (account == 0 || id.len != sizeof(out->id.b)) {
        return ERR_INVAL;
    }
    out->account.v = account;
    memcpy(out->id.b, id.data, id.len);
    return OK;
}

void cross_key_in(struct key *k, const struct store *s, enum account_table table, const struct cross_key *name)
{
    key_account(k, s, name->account, table);
    key_bytes(k, name->id.b, sizeof(name->id.b));
}

/* Steps to the account's next row of the table, or with `first` to its first. ERR_NOTFOUND. */
static enum err key_step(const struct store *s, enum account_table table, bool first, struct cross_key *io)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, s, io->account, table);
    struct key at = prefix;
    if (!first) {
        cross_key_in(&at, s, table, io);
        key_u16(&at, UINT16_MAX); /* behind all its pieces */
    }
    TRY(scan_open(&sc, s, &prefix));
    TRY(scan_seek(&sc, &at, &rest, &value));
    if (rest.n != CROSS_COPY_KEY_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(io->id.b, rest.p, sizeof(io->id.b));
    return OK;
}

static enum err must_wait(struct op_context *ox)
{
    ox->unrecorded = true;
    return ERR_UNAVAILABLE;
}

enum err cross_key_check_new(struct op_context *ox, enum account_table table, const struct cross_key *name)
{
    struct cross_key other = *name;
    for (unsigned n = 0; n < CROSS_COPIES_MAX; n++) {
        enum err e = key_step(&ox->store, table, n == 0, &other);
        if (e != OK) {
            return store_optional(e);
        }
        if (memcmp(other.id.b, name->id.b, sizeof(other.id.b)) == 0) {
            return ERR_EXISTS;
        }
    }
    return must_wait(ox);
}

void cross_copy_list_key(struct key *k, const struct store *s, struct account_id a)
{
    key_shard(k, s, SHARD_CROSS_COPIES);
    key_u64(k, a.v);
}

/* --- rows --- */

enum err cross_copy_get(const struct store *s, const struct cross_key *name, struct arena *arena, Pb__CrossCopy **out)
{
    struct key k;
    ProtobufCMessage *m;
    SCOPED_BUF(value, SIZE_MAX / 2);
    cross_key_in(&k, s, ACCOUNT_CROSS_COPIES, name);
    TRY(store_get_long(s, &k, &value));
    TRY(pb_unpack_stored(&pb__cross_copy__descriptor, buf_slice(&value), arena, &m));
    if (((Pb__CrossCopy *)m)->start == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (Pb__CrossCopy *)m;
    return OK;
}

enum err cross_copy_put(struct op_context *ox, const struct cross_key *name, const Pb__CrossCopy *row)
{
    struct key k;
    Pb__EntryPosition at = PB__ENTRY_POSITION__INIT;
    Pb__CrossCopy full = *row;
    SCOPED_BUF(value, SIZE_MAX / 2);
    at.shard = ox->head.shard.v;
    at.index = ox->pos.index;
    full.at = &at;
    ox->changed = true;
    TRY(pb_pack(&full.base, &value));
    cross_copy_list_key(&k, &ox->store, name->account);
    TRY(store_put(&ox->store, &k, slice_make(NULL, 0)));
    cross_key_in(&k, &ox->store, ACCOUNT_CROSS_COPIES, name);
    TRY(store_del_long(&ox->store, &k));
    return store_put_long(&ox->store, &k, buf_slice(&value));
}

enum err cross_copy_none(const struct store *s, struct account_id a, bool *out)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_CROSS_COPIES);
    return store_range_empty(s, &k, out);
}

enum err cross_copy_del(struct op_context *ox, const struct cross_key *name)
{
    struct key k;
    bool none;
    ox->changed = true;
    cross_key_in(&k, &ox->store, ACCOUNT_CROSS_COPIES, name);
    TRY(store_del_long(&ox->store, &k));
    TRY(cross_copy_none(&ox->store, name->account, &none));
    if (!none) {
        return OK;
    }
    cross_copy_list_key(&k, &ox->store, name->account);
    return store_del_any(&ox->store, &k);
}

static enum err next_listed(const struct store *s, struct account_id *io)
{
    struct key prefix;
    struct key at;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&prefix, s, SHARD_CROSS_COPIES);
    cross_copy_list_key(&at, s, *io);
    key_u8(&at, UINT8_MAX); /* also behind the rows of cross_cause.h */
    TRY(scan_open(&sc, s, &prefix));
    TRY(scan_seek(&sc, &at, &rest, &value));
    if (rest.n != 8) {
        return ERR_HERE(ERR_CORRUPT);
    }
    io->v = get_be64(rest.p);
    return OK;
}

enum err cross_copy_next(const struct store *s, struct cross_key *io)
{
    struct cross_key name = *io;
    enum err e = name.account.v == 0 ? ERR_NOTFOUND : key_step(s, ACCOUNT_CROSS_COPIES, false, &name);
    while (e == ERR_NOTFOUND) {
        TRY(next_listed(s, &name.account));
        e = key_step(s, ACCOUNT_CROSS_COPIES, true, &name);
    }
    TRY(e);
    *io = name;
    return OK;
}

/* --- claims and rights --- */

static enum err check_claim(struct op_context *ox, const struct cross_key *name, const struct op_mailbox *m,
                            const struct op_rows *rows)
{
    Pb__CrossCopy *row;
    SCOPED_UIDSET(claimed);
    TRY(store_required(cross_copy_get(&ox->store, name, ox->arena, &row)));
    if (!row->start->move || row->finished || row->start->mailbox != m->id || planted(PLANT_CROSS_UNCLAIMED)) {
        return OK;
    }
    TRY(uidset_decode(&claimed, pb_slice(row->start->uids), OP_UIDS_MAX));
    for (size_t i = 0; i < rows->n; i++) {
        if (uidset_has(&claimed, rows->list[i].uid)) {
            return must_wait(ox);
        }
    }
    return OK;
}

enum err cross_copy_check_claims(struct op_context *ox, const struct op_mailbox *m, const struct op_rows *rows)
{
    struct cross_key name = {.account = m->account->id};
    for (bool first = true;; first = false) {
        enum err e = key_step(&ox->store, ACCOUNT_CROSS_COPIES, first, &name);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(check_claim(ox, &name, m, rows));
    }
}

enum err cross_copy_actor(struct op_context *ox, ProtobufCBinaryData *out)
{
    if (ox->guest == NULL) {
        *out = pb_bytes(slice_make(NULL, 0));
        return OK;
    }
    out->data = arena_alloc(ox->arena, pb__actor__get_packed_size(ox->guest->actor));
    TRY_ALLOC(out->data);
    out->len = pb__actor__pack(ox->guest->actor, out->data);
    return OK;
}

uint32_t cross_copy_source_rights(const Pb__OpCrossCopyStart *start)
{
    return start->move ? RIGHT_READ | RIGHT_MARK_DELETED | RIGHT_EXPUNGE : RIGHT_READ;
}
