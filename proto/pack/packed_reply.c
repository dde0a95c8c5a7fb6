#include "proto/pack/packed_reply.h"

#include "proto/base/bytes.h"
#include "proto/pack/pack_internal.h"

/* This exceeds the descriptions of a frame and a move, together with the protobuf fields that hold them. */
#define DESCRIPTION_BYTES_MAX 64
#define DESCRIPTIONS_BYTES_MAX ((size_t)1024 * 1024)

void packed_reply_init(struct packed_reply *r)
{
    *r = (struct packed_reply){.frames_end = 0};
    buf_init(&r->frames, DESCRIPTIONS_BYTES_MAX);
    buf_init(&r->moves, DESCRIPTIONS_BYTES_MAX);
}

void packed_reply_fini(struct packed_reply *r)
{
    buf_fini(&r->frames);
    buf_fini(&r->moves);
}

bool packed_reply_saves(const struct pack_frame *frame, uint32_t bytes)
{
    return frame->stored_bytes + DESCRIPTION_BYTES_MAX <= bytes;
}

static enum err varints_append(struct buf *out, const uint64_t *values, size_t n)
{
    uint8_t *p;
    size_t bytes = 0;
    TRY(buf_reserve(out, n * VARINT_BYTES_MAX, &p));
    for (size_t i = 0; i < n; i++) {
        bytes += varint_put(p + bytes, values[i]);
    }
    buf_commit(out, bytes);
    return OK;
}

enum err packed_reply_add_frame(struct packed_reply *r, size_t position, const struct pack_frame *frame,
                                struct frame_range range)
{
    const uint64_t values[] = {position - r->frames_end, frame->coding, frame->stored_bytes,
                               frame->raw_bytes,         range.offset,  range.bytes};
    TRY(varints_append(&r->frames, values, sizeof(values) / sizeof(values[0])));
    r->frames_end = position + frame->stored_bytes;
    r->saved_bytes += range.bytes - frame->stored_bytes;
    return OK;
}

enum err packed_reply_add_move(struct packed_reply *r, size_t position, struct delivery_fields_move move)
{
    const uint64_t values[] = {position, move.fields_bytes, move.distance};
    return varints_append(&r->moves, values, sizeof(values) / sizeof(values[0]));
}

void packed_reply_rewind(struct packed_reply *r, const struct packed_reply *earlier)
{
    buf_truncate(&r->frames, earlier->frames.len);
    buf_truncate(&r->moves, earlier->moves.len);
    r->frames_end = earlier->frames_end;
    r->saved_bytes = earlier->saved_bytes;
}

/* --- unpacking --- */

struct unpacker {
    struct pack_decoder *decoder;
    struct reader attachment;
    uint8_t *out; /* The next byte to write. */
    size_t out_left;
};

/* Reads a varint, and fails the reader if the value exceeds `most`. */
static uint32_t bounded_read(struct reader *in, size_t most)
{
    const uint64_t value = reader_varint(in);
    if (value > most || value > UINT32_MAX) {
        in->failed = true;
        return 0;
    }
    return (uint32_t)value;
}

static enum err plain_copy(struct unpacker *u, size_t bytes)
{
    const struct slice plain = reader_bytes(&u->attachment, bytes);
    if (u->attachment.failed || bytes > u->out_left) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (bytes > 0) {
        memcpy(u->out, plain.p, bytes);
    }
    u->out += bytes;
    u->out_left -= bytes;
    return OK;
}

static enum err frame_unpack(struct unpacker *u, struct reader *frames)
{
    struct pack_frame frame = {.coding = (uint8_t)bounded_read(frames, UINT8_MAX)};
    frame.stored_bytes = bounded_read(frames, PACK_FRAME_RAW_MAX);
    frame.raw_bytes = bounded_read(frames, PACK_FRAME_RAW_MAX);
    const uint32_t offset = bounded_read(frames, frame.raw_bytes);
    const uint32_t bytes = bounded_read(frames, frame.raw_bytes - offset);
    const struct slice stored = reader_bytes(&u->attachment, frame.stored_bytes);
    if (frames->failed || u->attachment.failed || stored.n <= CHECKSUM_BYTES || !packed_reply_saves(&frame, bytes) ||
        bytes > u->out_left) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (bytes == frame.raw_bytes) {
        TRY(pack_frame_decode(u->decoder, &frame, stored, u->out));
    } else {
        TRY(pack_frame_decode(u->decoder, &frame, stored, u->decoder->octets));
        memcpy(u->out, u->decoder->octets + offset, bytes);
    }
    u->out += bytes;
    u->out_left -= bytes;
    return OK;
}

/* Each move begins after the end of the previous one, so that all moves together touch each byte only once. */
static enum err moves_apply(struct slice moves, uint8_t *out, size_t out_bytes)
{
    struct reader in = reader_make(moves);
    for (size_t end = 0; reader_left(&in) > 0;) {
        const size_t position = bounded_read(&in, out_bytes);
        struct delivery_fields_move move = {.fields_bytes = bounded_read(&in, DELIVERY_FIELDS_BYTES_MAX)};
        move.distance = bounded_read(&in, out_bytes);
        if (in.failed || position < end || (size_t)move.fields_bytes + move.distance > out_bytes - position) {
            return ERR_HERE(ERR_CORRUPT);
        }
        delivery_fields_move_apply(move, out + position);
        end = position + move.fields_bytes + move.distance;
    }
    return OK;
}

enum err packed_reply_unpack(struct pack_decoder *d, const struct packed_attachment *in, uint8_t *out, size_t out_bytes)
{
    struct unpacker u = {.decoder = d, .attachment = reader_make(in->bytes), .out = out, .out_left = out_bytes};
    struct reader frames = reader_make(in->frames);
    while (reader_left(&frames) > 0) {
        TRY(plain_copy(&u, bounded_read(&frames, in->bytes.n)));
        TRY(frame_unpack(&u, &frames));
    }
    TRY(plain_copy(&u, reader_left(&u.attachment)));
    if (u.out_left != 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return moves_apply(in->moves, out, out_bytes);
}
