#include "storage/apply/context/staging.h"

#include "replication/volume.h"
#include "storage/apply/context/op.h"

/* The chunks before a chunk may be proposed and not yet applied. If they are not, apply refuses it. */
#define AHEAD_BYTES_MAX (2u << 20)
#define ROW_SHORT_BYTES offsetof(struct stage_row, guest)
#define ROW_GUEST_BYTES offsetof(struct stage_row, caller)

static void stage_key(struct key *k, const struct store *s, uint64_t index)
{
    key_shard(k, s, SHARD_STAGED);
    key_u64(k, index);
}

static void stage_mail_key(struct key *k, const struct store *s, uint64_t index)
{
    key_shard(k, s, SHARD_STAGED_MAIL);
    key_u64(k, index);
}

bool stage_decode(struct slice value, struct stage_row *out)
{
    if (value.n != ROW_SHORT_BYTES && value.n != ROW_GUEST_BYTES && value.n != sizeof(*out)) {
        return false;
    }
    *out = (struct stage_row){.guest = 0};
    memcpy(out, value.p, value.n);
    return true;
}

enum err stage_get(const struct store *s, uint64_t index, struct stage_row *out)
{
    struct key k;
    struct slice value;
    stage_key(&k, s, index);
    TRY(store_get(s, &k, &value));
    if (!stage_decode(value, out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static uint64_t guest_id(const struct op_context *ox)
{
    return ox->guest == NULL ? 0 : ox->guest->actor->account;
}

enum err stage_get_own(const struct op_context *ox, uint64_t index, struct stage_row *out)
{
    TRY(stage_get(&ox->store, index, out));
    if (out->guest != guest_id(ox) || out->caller != ox->head.caller) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err stage_put(const struct store *s, uint64_t index, const struct stage_row *row)
{
    struct key k;
    stage_key(&k, s, index);
    if (row->caller != RESTRICTED_NONE) {
        return store_put_row(s, &k, row, sizeof(*row));
    }
    return store_put_row(s, &k, row, row->guest == 0 ? ROW_SHORT_BYTES : ROW_GUEST_BYTES);
}

/* The accounts that a reservation is charged to: its own, and the shard's. */
static enum err stage_payers(struct op_context *ox, uint64_t account, struct op_account *out[2])
{
    TRY(store_required(op_account_any(ox, account, &out[0])));
    return store_required(op_account_any(ox, 0, &out[1]));
}

/* What is staged for account 0 is charged once, and only the shard's budget bounds it. */
static size_t payer_count(struct op_account *const payer[2])
{
    return payer[0] == payer[1] ? 1 : 2;
}

enum err stage_reserve(struct op_context *ox, uint64_t account, uint32_t node, uint32_t size)
{
    const struct stage_row row = {.account = account,
                                  .entry_ms = ox->head.entry_ms,
                                  .size = size,
                                  .guest = guest_id(ox),
                                  .node = node,
                                  .caller = ox->head.caller};
    struct op_account *payer[2];
    TRY(stage_payers(ox, account, payer));
    TRY(stage_put(&ox->store, ox->pos.index, &row));
    for (size_t i = 0; i < payer_count(payer); i++) {
        payer[i]->row.uploads++;
        payer[i]->dirty = true;
    }
    ox->changed = true;
    return OK;
}

static enum err has_room(const struct stage_row *row, struct op_account *const payer[2], uint32_t bytes)
{
    const uint64_t part = row->guest == 0 ? 1 : 2; /* as stage_half_room */
    bool fits = (uint64_t)row->staged + bytes <= row->size &&
                (row->account == 0 || payer[0]->row.staged_bytes + bytes <= STAGE_ACCOUNT_BYTES_MAX / part) &&
                payer[1]->row.staged_bytes + bytes <= STAGE_SHARD_BYTES_MAX / part;
    if (!fits) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err stage_check_chunk(struct op_context *ox, uint64_t account, uint64_t index, uint32_t offset,
                           uint32_t chunk_bytes)
{
    struct stage_row row;
    struct op_account *payer[2];
    uint32_t rights;
    TRY(stage_get_own(ox, index, &row));
    if (row.account != account) {
        return ERR_NOTFOUND;
    }
    TRY(guest_rights(&ox->store, ox->guest, (uint32_t)row.node, &rights));
    if ((rights & RIGHT_INSERT) == 0) {
        return (rights & RIGHTS_VISIBLE) != 0 ? ERR_PERM : ERR_NOTFOUND;
    }
    if (chunk_bytes == 0 || chunk_bytes > REPL_ENTRY_BYTES_MAX || offset > (uint64_t)row.staged + AHEAD_BYTES_MAX) {
        return ERR_INVAL;
    }
    if (offset < row.staged) {
        return OK; /* sent again, because its reply was lost; whether the bytes agree is checked when it is applied */
    }
    TRY(stage_payers(ox, row.account, payer));
    return has_room(&row, payer, offset - (uint32_t)row.staged + chunk_bytes);
}

enum err stage_charge(struct op_context *ox, uint64_t index, uint32_t bytes)
{
    struct stage_row row;
    struct op_account *payer[2];
    TRY(stage_get(&ox->store, index, &row));
    if (bytes == 0) {
        return OK;
    }
    TRY(stage_payers(ox, row.account, payer));
    TRY(has_room(&row, payer, bytes));
    row.staged += bytes;
    for (size_t i = 0; i < payer_count(payer); i++) {
        payer[i]->row.staged_bytes += bytes;
        payer[i]->dirty = true;
    }
    return stage_put(&ox->store, index, &row);
}

enum err stage_release(struct op_context *ox, uint64_t index, const struct stage_row *row)
{
    struct key k;
    struct op_account *payer[2];
    TRY(stage_payers(ox, row->account, payer));
    for (size_t i = 0; i < payer_count(payer); i++) {
        if (payer[i]->row.staged_bytes < row->staged || payer[i]->row.uploads == 0) {
            return ERR_HERE(ERR_CORRUPT);
        }
    }
    stage_key(&k, &ox->store, index);
    TRY(store_del_must(&ox->store, &k));
    stage_mail_key(&k, &ox->store, index);
    TRY(store_del_long(&ox->store, &k));
    for (size_t i = 0; i < payer_count(payer); i++) {
        payer[i]->row.staged_bytes -= row->staged;
        payer[i]->row.uploads--;
        payer[i]->dirty = true;
    }
    ox->changed = true;
    return OK;
}

enum err stage_kill(struct op_context *ox, uint64_t index, const struct stage_row *row)
{
    TRY(stage_release(ox, index, row));
    return repl_body_kill(ox->store.t, ox->store.prefix, index, 0, ox->head.entry_ms);
}

enum err stage_half_room(struct op_context *ox, uint64_t account, uint32_t bytes)
{
    struct op_account *payer[2];
    TRY(stage_payers(ox, account, payer));
    const struct account_row *own = &payer[0]->row;
    const struct account_row *shard = &payer[1]->row;
    if (own->uploads >= STAGE_ACCOUNT_UPLOADS_MAX / 2 || own->staged_bytes + bytes > STAGE_ACCOUNT_BYTES_MAX / 2 ||
        shard->uploads >= STAGE_SHARD_UPLOADS_MAX / 2 || shard->staged_bytes + bytes > STAGE_SHARD_BYTES_MAX / 2) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err stage_mail_put(const struct store *s, uint64_t index, struct slice request)
{
    struct stage_row row;
    struct key k;
    TRY(store_required(stage_get(s, index, &row)));
    row.size = row.staged;
    TRY(stage_put(s, index, &row));
    stage_mail_key(&k, s, index);
    return store_put_long(s, &k, request);
}

enum err stage_mail_get(const struct store *s, uint64_t index, struct buf *out_request)
{
    struct key k;
    stage_mail_key(&k, s, index);
    return store_get_long(s, &k, out_request);
}
