#include "storage/apply/delivery/handoff_receipt.h"

#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "proto/schema/queue.pb-c.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/delivery/handoff_due.h"

#define FENCE_REST_BYTES 4
#define PASSED_ON_SOURCE 0 /* the directory makes no handoffs, so the key of its fence is free */
#define RECEIPT_REST_BYTES (FENCE_REST_BYTES + HANDOFF_NAME_BYTES + 2)

static void fence_key(struct key *k, const struct store *s, uint32_t from)
{
    key_shard(k, s, SHARD_RECEIPTS);
    key_u32(k, from);
}

static void receipt_key(struct key *k, const struct store *s, uint32_t from, uint64_t index, uint32_t slot)
{
    fence_key(k, s, from);
    key_u64(k, index);
    key_u32(k, slot);
}

/* A missing row counts as 0. */
static enum err index_get(const struct store *s, const struct key *k, uint64_t *out)
{
    uint64_t index = 0;
    TRY(store_optional(store_get_row(s, k, &index, sizeof(index))));
    *out = index;
    return OK;
}

/* --- the source --- */

enum err handoff_last_end_get(const struct store *s, uint64_t *out)
{
    struct key k;
    key_shard(&k, s, SHARD_RECEIPTS);
    return index_get(s, &k, out);
}

/* Once the row exists, entries of every level keep it exact: a new leader may not have heard of the level yet. */
static enum err last_end_put(struct op_context *ox)
{
    struct key k;
    struct slice row;
    key_shard(&k, &ox->store, SHARD_RECEIPTS);
    if (ox->head.level < LEVEL_HANDOFF_RECEIPTS) {
        enum err e = store_get(&ox->store, &k, &row);
        if (e != OK) {
            return store_optional(e);
        }
    }
    return store_put_row(&ox->store, &k, &ox->pos.index, sizeof(ox->pos.index));
}

enum err handoff_row_delete(struct op_context *ox, const struct key *k, struct body_ref body)
{
    ox->changed = true;
    TRY(store_del_long(&ox->store, k));
    TRY(last_end_put(ox));
    return body_ref_drop(&ox->store, body.index, body.ordinal, ox->head.entry_ms);
}

enum err handoff_last_end_raise(const struct store *s, uint64_t index)
{
    struct key k;
    uint64_t last_end;
    key_shard(&k, s, SHARD_RECEIPTS);
    TRY(index_get(s, &k, &last_end));
    last_end = u64_max(last_end, index + 1);
    return store_put_row(s, &k, &last_end, sizeof(last_end));
}

/* --- the target --- */

const Pb__HandoffAttempt *handoff_attempt_of(const struct entry_head *head, const ProtobufCMessage *req)
{
    const Pb__OpDeliver *deliver = (const void *)req;
    const Pb__OpSend *send = (const void *)req;
    if (head->level < LEVEL_HANDOFF_RECEIPTS || planted(PLANT_HANDOFF_NO_RECEIPT)) {
        return NULL;
    }
    if (head->method == METHOD_DELIVER && deliver->handoff) {
        return deliver->attempt;
    }
    if (head->method == METHOD_SEND && send->handoff) {
        return send->attempt;
    }
    return NULL;
}

uint64_t handoff_taken_at(const struct op_context *ox, const ProtobufCMessage *req)
{
    return handoff_attempt_of(&ox->head, req) != NULL ? ox->pos.index : 0;
}

enum err handoff_receipt_find(const struct store *s, const Pb__HandoffAttempt *a, struct buf *answer, bool *out_found)
{
    struct key k;
    receipt_key(&k, s, a->from, a->index, a->slot);
    enum err e = store_get_long(s, &k, answer);
    if (e == ERR_NOTFOUND && a->older) {
        const struct u128 id = handoff_request_id((struct shard_id){a->from}, a->index, a->slot);
        e = dedupe_find_any(s, (struct account_id){0}, &id, answer);
    }
    *out_found = e == OK;
    return store_optional(e);
}

enum err handoff_receipt_admit(const struct store *s, const Pb__HandoffAttempt *a)
{
    struct key k;
    uint64_t fence;
    if (a->from == 0 || a->from > SHARDS_MAX) {
        return ERR_INVAL;
    }
    fence_key(&k, s, a->from);
    TRY(index_get(s, &k, &fence));
    if (a->last_end < fence) {
        return ERR_UNAVAILABLE;
    }
    return OK;
}

enum err handoff_receipt_put(const struct store *s, const Pb__HandoffAttempt *a, struct slice answer)
{
    struct key k;
    receipt_key(&k, s, a->from, a->index, a->slot);
    return store_put_long(s, &k, answer);
}

enum err handoff_receipts_release(const struct store *s, struct shard_id from, struct slice names, uint64_t last_end)
{
    struct key k;
    uint64_t fence;
    for (size_t at = 0; at < names.n; at += HANDOFF_NAME_BYTES) {
        fence_key(&k, s, from.v);
        key_bytes(&k, names.p + at, HANDOFF_NAME_BYTES);
        TRY(store_del_long(s, &k));
    }
    fence_key(&k, s, from.v);
    TRY(index_get(s, &k, &fence));
    fence = u64_max(fence, last_end);
    return store_put_row(s, &k, &fence, sizeof(fence));
}

enum err handoff_last_passed_on_get(const struct store *s, uint64_t *out)
{
    struct key k;
    fence_key(&k, s, PASSED_ON_SOURCE);
    return index_get(s, &k, out);
}

enum err handoff_last_passed_on_put(struct op_context *ox)
{
    struct key k;
    if (!ox->handed_off) {
        return OK;
    }
    fence_key(&k, &ox->store, PASSED_ON_SOURCE);
    return store_put_row(&ox->store, &k, &ox->pos.index, sizeof(ox->pos.index));
}

/* The first source with rows, from this one on. ERR_NOTFOUND. */
static enum err source_seek(const struct store *s, uint32_t *io_from)
{
    struct key table;
    struct key at;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&table, s, SHARD_RECEIPTS);
    fence_key(&at, s, *io_from);
    TRY(scan_open(&sc, s, &table));
    TRY(scan_seek(&sc, &at, &rest, &value));
    if (rest.n < FENCE_REST_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *io_from = get_be32(rest.p);
    return OK;
}

enum err handoff_fences_drop(const struct store *s)
{
    for (uint32_t from = 1;; from++) {
        struct key k;
        enum err e = source_seek(s, &from);
        if (e != OK || from > SHARDS_MAX) {
            return store_optional(e);
        }
        fence_key(&k, s, from);
        TRY(store_del_any(s, &k));
    }
}

/* --- walks --- */

static bool place_decode(struct slice rest, struct handoff_receipt_place *out)
{
    if (rest.n != RECEIPT_REST_BYTES || get_be16(rest.p + rest.n - 2) != 0) {
        return false;
    }
    *out = (struct handoff_receipt_place){{get_be32(rest.p)}, get_be64(rest.p + 4), get_be32(rest.p + 12)};
    return true;
}

enum err handoff_receipts_next(const struct store *s, struct handoff_receipt_place *io, struct buf *names)
{
    struct key table;
    struct key at;
    struct slice rest;
    struct slice value;
    size_t n = 0;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&table, s, SHARD_RECEIPTS);
    receipt_key(&at, s, io->from.v, io->index, io->slot);
    key_u16(&at, UINT16_MAX); /* behind all its pieces */
    TRY(scan_open(&sc, s, &table));
    enum err e = scan_seek(&sc, &at, &rest, &value);
    for (; e == OK && n < HANDOFF_NAMES_MAX; e = scan_next(&sc, &rest, &value)) {
        struct handoff_receipt_place found;
        if (!place_decode(rest, &found)) {
            continue;
        }
        if (n > 0 && found.from.v != io->from.v) {
            break;
        }
        TRY(buf_append(names, rest.p + FENCE_REST_BYTES, HANDOFF_NAME_BYTES));
        *io = found;
        n++;
    }
    if (n == 0) {
        return e;
    }
    return store_optional(e);
}

bool handoff_receipt_key_decode(struct slice key, struct handoff_receipt_place *out)
{
    return key.n > 0 && key.p[0] == SHARD_RECEIPTS && place_decode(slice_sub(key, 1, key.n), out);
}

bool handoff_receipt_row_is_valid(struct slice rest, struct slice value)
{
    struct handoff_receipt_place place;
    if (rest.n == 0 || rest.n == FENCE_REST_BYTES) {
        return value.n == sizeof(uint64_t);
    }
    if (place_decode(rest, &place)) {
        return value.n >= APPLY_RESULT_HEAD_BYTES;
    }
    return rest.n == RECEIPT_REST_BYTES;
}
