#include "proto/message/delivery_fields.h"

#include "proto/base/minmax.h"
#include "proto/message/field.h"
#include "proto/message/record.h"

bool delivery_fields_parse(struct slice stored, uint32_t body_bytes, struct delivery_fields *out)
{
    const size_t head_bytes = offsetof(struct delivery_fields, addresses);
    if (stored.n < head_bytes) {
        return false;
    }
    memcpy(out, stored.p, head_bytes);
    const size_t bytes = delivery_fields_stored(out).n;
    if (out->delivered_bytes == 0 || u32_max(out->delivered_bytes, out->original_bytes) > DELIVERY_ADDRESS_BYTES_MAX ||
        out->offset >= body_bytes || stored.n < bytes) {
        return false;
    }
    memcpy(out->addresses, stored.p + head_bytes, bytes - head_bytes);
    return true;
}

/* Returns 0 for an unusable address. */
static uint16_t usable_address_bytes(const char *address)
{
    uint16_t n = 0;
    while (n < DELIVERY_ADDRESS_BYTES_MAX && (uint8_t)address[n] >= ' ' && address[n] != '\x7f') {
        n++;
    }
    if (address[n] != '\0') {
        return 0;
    }
    return n;
}

void delivery_fields_init(struct delivery_fields *f, uint16_t offset, const char *original_to, const char *delivered_to)
{
    f->offset = offset;
    f->delivered_bytes = usable_address_bytes(delivered_to);
    f->original_bytes = strcmp(original_to, delivered_to) == 0 ? 0 : usable_address_bytes(original_to);
    memcpy(f->addresses, delivered_to, f->delivered_bytes);
    memcpy(f->addresses + f->delivered_bytes, original_to, f->original_bytes);
}

/* Returns the length of the header's first field if that is complete and has this name, or else 0. */
static size_t leading_field_bytes(struct slice header, const char *wanted)
{
    struct slice name, value, line;
    if (!msg_header_next(&header, &name, &value, &line) || !slice_ieq_str(name, wanted) || line.p[line.n - 1] != '\n') {
        return 0;
    }
    return line.n;
}

uint16_t delivery_fields_offset(struct slice start)
{
    const size_t bytes = leading_field_bytes(start, "Return-Path");
    if (bytes > UINT16_MAX) {
        return 0;
    }
    return (uint16_t)bytes;
}

size_t delivery_fields_scan(struct slice header)
{
    const size_t first = leading_field_bytes(header, "X-Original-To");
    const size_t second = leading_field_bytes(slice_sub(header, first, header.n), "Delivered-To");
    if (first == 0 || second == 0) {
        return 0;
    }
    return first + second;
}

static uint8_t *copy_and_advance(uint8_t *to, struct slice bytes)
{
    if (bytes.n > 0) {
        memmove(to, bytes.p, bytes.n);
    }
    return to + bytes.n;
}

struct slice delivery_fields_format(const struct delivery_fields *f, uint8_t text[DELIVERY_FIELDS_BYTES_MAX])
{
    static const char first[] = "X-Original-To: ", second[] = "\r\nDelivered-To: ";
    uint8_t *p = mempcpy(text, first, sizeof(first) - 1);
    if (f->original_bytes > 0) {
        p = mempcpy(p, f->addresses + f->delivered_bytes, f->original_bytes);
    } else {
        p = mempcpy(p, f->addresses, f->delivered_bytes);
    }
    p = mempcpy(p, second, sizeof(second) - 1);
    p = mempcpy(p, f->addresses, f->delivered_bytes);
    p[0] = '\r';
    p[1] = '\n';
    return slice_make(text, delivery_fields_bytes(f));
}

/* --- reading a copy --- */

uint32_t delivery_fields_body_offset(const struct delivery_fields *f, uint32_t offset)
{
    return offset - (uint32_t)u64_min(u64_minus(offset, f->offset), delivery_fields_bytes(f));
}

/* The fields are appended first and then swapped with the Return-Path, so the rest of the body is never moved. */
enum err delivery_fields_read_unmoved(const struct delivery_fields *f, struct shared_body body, uint32_t offset,
                                      uint32_t bytes, struct buf *out, struct delivery_fields_move *out_move)
{
    uint8_t text[DELIVERY_FIELDS_BYTES_MAX];
    const uint32_t from = delivery_fields_body_offset(f, offset);
    const uint32_t to = delivery_fields_body_offset(f, offset + bytes);
    if (to - from == bytes) {
        *out_move = (struct delivery_fields_move){0, 0};
        return body.read(body.ctx, from, bytes, out);
    }
    const size_t start = out->len;
    const struct slice inserted = slice_sub(delivery_fields_format(f, text), offset - from, offset + bytes - to);
    TRY(buf_append_slice(out, inserted));
    const enum err e = body.read(body.ctx, from, to - from, out);
    if (e != OK) {
        buf_truncate(out, start);
        return e;
    }
    *out_move = (struct delivery_fields_move){(uint32_t)inserted.n, f->offset - from};
    return OK;
}

void delivery_fields_move_apply(struct delivery_fields_move move, uint8_t *range)
{
    uint8_t fields[DELIVERY_FIELDS_BYTES_MAX];
    memcpy(fields, range, move.fields_bytes);
    memmove(range, range + move.fields_bytes, move.distance);
    memcpy(range + move.distance, fields, move.fields_bytes);
}

enum err delivery_fields_read(const struct delivery_fields *f, struct shared_body body, uint32_t offset, uint32_t bytes,
                              struct buf *out)
{
    struct delivery_fields_move move;
    const size_t start = out->len;
    TRY(delivery_fields_read_unmoved(f, body, offset, bytes, out, &move));
    if (move.distance > 0) {
        delivery_fields_move_apply(move, out->base + out->off + start);
    }
    return OK;
}

void delivery_fields_adjust_sizes(const struct delivery_fields *f, struct msg_record *io)
{
    const uint32_t bytes = delivery_fields_bytes(f);
    if (bytes == 0) {
        return;
    }
    io->size_bytes += bytes;
    io->header_bytes += bytes;
    io->lines += 2;
}

enum err delivery_fields_adjust_record(const struct delivery_fields *f, struct buf *scratch, struct msg_record *io)
{
    uint8_t *parts;
    if (f->delivered_bytes == 0) {
        return OK;
    }
    buf_reset(scratch);
    TRY(buf_reserve(scratch, io->parts.n + io->headers.n + DELIVERY_FIELDS_BYTES_MAX, &parts));
    /* Return-Path is a cached field, so it begins the cached fields unless it did not fit there. */
    const bool has_return_path = (io->headers_cut & MSG_FIELD_BIT(MSG_FIELD_RETURN_PATH)) == 0;
    const size_t at = has_return_path ? size_min(f->offset, io->headers.n) : 0;
    uint8_t *headers = copy_and_advance(parts, io->parts);
    uint8_t *p = copy_and_advance(headers, slice_sub(io->headers, 0, at));
    p += delivery_fields_format(f, p).n;
    p = copy_and_advance(p, slice_sub(io->headers, at, io->headers.n));
    io->headers = slice_make(headers, (size_t)(p - headers));
    if (io->parts.n > 0) {
        msg_part_rows_grow_header(parts, io->n_parts, delivery_fields_bytes(f));
        io->parts.p = parts;
    }
    delivery_fields_adjust_sizes(f, io);
    return OK;
}
