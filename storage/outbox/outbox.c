#include "storage/outbox/outbox.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

#define POSITIONS_PER_MS 1024
#define ROW_ARENA_BYTES (1024 * 1024)
#define ROWS_TAG 0x0a /* field 1, with a length */

uint64_t outbox_position(uint64_t ms)
{
    return ms * POSITIONS_PER_MS;
}

static void outbox_prefix(struct key *k, const struct store *s, enum outbox_kind kind)
{
    key_shard(k, s, SHARD_AUDIT);
    key_u8(k, outbox_defs[kind].letter);
}

static void outbox_key(struct key *k, const struct store *s, enum outbox_kind kind, uint64_t position)
{
    outbox_prefix(k, s, kind);
    key_u64(k, position);
}

static enum err outbox_open(struct scan *sc, const struct store *s, enum outbox_kind kind)
{
    struct key prefix;
    outbox_prefix(&prefix, s, kind);
    return scan_open(sc, s, &prefix);
}

static enum err position_decode(struct slice rest, uint64_t *out)
{
    if (rest.n != sizeof(*out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = get_be64(rest.p);
    return OK;
}

static enum err outbox_last(const struct store *s, enum outbox_kind kind, uint64_t *out_position)
{
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(outbox_open(&sc, s, kind));
    TRY(scan_prev(&sc, &rest, &value));
    return position_decode(rest, out_position);
}

enum err outbox_add(const struct store *s, enum outbox_kind kind, const ProtobufCMessage *row, uint64_t entry_ms)
{
    struct key k;
    uint8_t value[KV_CHUNK_BYTES];
    uint64_t last = 0;
    ASSERT(row->descriptor == outbox_defs[kind].row && protobuf_c_message_get_packed_size(row) <= sizeof(value));
    TRY(store_optional(outbox_last(s, kind, &last)));
    outbox_key(&k, s, kind, u64_max(last + 1, outbox_position(entry_ms)));
    return store_put(s, &k, slice_make(value, protobuf_c_message_pack(row, value)));
}

enum err outbox_next(const struct store *s, enum outbox_kind kind, uint64_t from, uint64_t *out_position,
                     struct slice *out_value)
{
    struct key k;
    struct slice rest;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(outbox_open(&sc, s, kind));
    outbox_key(&k, s, kind, from);
    TRY(scan_seek(&sc, &k, &rest, out_value));
    return position_decode(rest, out_position);
}

enum err outbox_row_check(enum outbox_kind kind, struct slice value)
{
    ProtobufCMessage *row;
    SCOPED_ARENA(arena, ROW_ARENA_BYTES);
    TRY(pb_unpack_stored(outbox_defs[kind].row, value, &arena, &row));
    return outbox_defs[kind].is_valid(row) ? OK : ERR_HERE(ERR_CORRUPT);
}

enum err outbox_request_append(struct buf *request, struct slice value)
{
    size_t length = value.n;
    TRY(buf_append_u8(request, ROWS_TAG));
    for (; length >= 0x80; length >>= 7) {
        TRY(buf_append_u8(request, (uint8_t)(length | 0x80)));
    }
    TRY(buf_append_u8(request, (uint8_t)length));
    return buf_append_slice(request, value);
}

enum err outbox_drop(const struct store *s, enum outbox_kind kind, uint64_t before)
{
    for (unsigned i = 0; i < OUTBOX_BATCH_ROWS_MAX; i++) {
        struct key k;
        struct slice value;
        uint64_t position;
        enum err e = outbox_next(s, kind, 0, &position, &value);
        if (e != OK || position >= before) {
            return store_optional(e);
        }
        outbox_key(&k, s, kind, position);
        TRY(store_del_must(s, &k));
    }
    return OK;
}
