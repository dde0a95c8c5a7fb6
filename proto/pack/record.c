#include "proto/pack/record.h"

#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/message/record.h"
#include "proto/pack/pack_internal.h"

enum { ENVELOPE, HEADERS, BODYSTRUCTURE, BODY, PARTS, SECTIONS };

struct head {
    uint8_t coding;
    uint8_t flags;
    size_t ends[SECTIONS];
    struct slice block;
};

static uint64_t zigzag(int64_t v)
{
    return (uint64_t)v << 1 ^ (v < 0 ? UINT64_MAX : 0);
}

static int64_t unzigzag(uint64_t v)
{
    return (int64_t)(v >> 1 ^ ((v & 1) != 0 ? UINT64_MAX : 0));
}

static enum err parse(struct slice packed, struct head *h, struct msg_record *r)
{
    if (packed.n < CHECKSUM_BYTES || get_le32(packed.p) != crc32c(0, packed.p + 4, packed.n - 4)) {
        return ERR_CORRUPT;
    }
    struct reader in = reader_make(slice_sub(packed, 4, packed.n));
    memset(r, 0, sizeof(*r));
    h->coding = reader_u8(&in);
    h->flags = reader_u8(&in);
    r->has_attachment = (h->flags & 1) != 0;
    r->older = (h->flags & 16) == 0;
    r->lacks = (h->flags & 6u) | (h->flags >> 3 & 1u);
    r->sent_zone_min = (int16_t)unzigzag(reader_varint(&in));
    r->size_bytes = (uint32_t)reader_varint(&in);
    r->header_bytes = (uint32_t)reader_varint(&in);
    r->lines = (uint32_t)reader_varint(&in);
    r->sent_s = unzigzag(reader_varint(&in));
    r->headers_cut = reader_varint(&in);
    r->n_parts = (uint32_t)reader_varint(&in);
    size_t end = 0;
    for (size_t i = 0; i < SECTIONS; i++) {
        end += (uint32_t)reader_varint(&in);
        h->ends[i] = end;
    }
    h->block = reader_bytes(&in, reader_left(&in));
    if (in.failed || h->coding >= CODINGS || end > PACK_RECORD_RAW_MAX - RECORD_FIXED_BYTES || r->n_parts == 0 ||
        r->header_bytes > r->size_bytes || (size_t)r->n_parts * RECORD_PART_BYTES > end - h->ends[BODY] ||
        h->block.n > end || (h->coding == CODING_PLAIN && h->block.n != end)) {
        return ERR_CORRUPT;
    }
    return OK;
}

enum err pack_record_check(struct slice packed, struct msg_record *out, size_t *out_raw_bytes)
{
    struct head h;
    TRY(parse(packed, &h, out));
    if (out_raw_bytes != NULL) {
        *out_raw_bytes = RECORD_FIXED_BYTES + h.ends[PARTS];
    }
    return OK;
}

enum err pack_threading_parse(struct slice threading, struct msg_record *io_record)
{
    if (threading.n < 16 || threading.n > PACK_THREADING_BYTES_MAX || threading.n % 8 != 0) {
        return ERR_CORRUPT;
    }
    io_record->message_id = get_le64(threading.p);
    io_record->base_subject = get_le64(threading.p + 8);
    io_record->references = slice_sub(threading, 16, threading.n);
    return OK;
}

enum err pack_record_unpack(struct slice packed, enum pack_need need, struct buf *scratch, struct msg_record *out)
{
    struct head h;
    TRY(parse(packed, &h, out));
    if (need == PACK_NEED_NUMBERS) {
        return OK;
    }
    size_t last = need == PACK_NEED_ALL || out->older || out->lacks != 0 ? PARTS : (size_t)need - 1;
    struct slice all = h.block;
    if (h.coding != CODING_PLAIN) {
        uint8_t *p;
        int n = (int)h.ends[last];
        buf_reset(scratch);
        TRY(buf_reserve(scratch, (size_t)n, &p));
        if (LZ4_decompress_safe_partial((const char *)h.block.p, (char *)p, (int)h.block.n, n, n) != n) {
            return ERR_CORRUPT;
        }
        all = slice_make(p, (size_t)n);
    }
    struct slice *const s[SECTIONS] = {&out->envelope, &out->headers, &out->bodystructure, &out->body, &out->parts};
    for (size_t i = 0; i <= last; i++) {
        *s[i] = slice_sub(all, i == 0 ? 0 : h.ends[i - 1], h.ends[i]);
    }
    return OK;
}

enum err pack_record_expand(struct slice packed, struct buf *scratch, struct buf *out)
{
    struct msg_record r;
    uint8_t *p;
    TRY(pack_record_unpack(packed, PACK_NEED_ALL, scratch, &r));
    const struct slice s[SECTIONS] = {r.parts, r.envelope, r.body, r.bodystructure, r.headers};
    size_t at = RECORD_FIXED_BYTES;
    TRY(buf_reserve(out, at + s[0].n + s[1].n + s[2].n + s[3].n + s[4].n, &p));
    memset(p, 0, at);
    p[0] = RECORD_VERSION;
    p[1] = packed.p[5];
    put_le16(p + 2, (uint16_t)r.sent_zone_min);
    put_le32(p + 4, r.size_bytes);
    put_le32(p + 8, r.header_bytes);
    put_le32(p + 12, r.lines);
    put_le64(p + 16, (uint64_t)r.sent_s);
    put_le64(p + 40, r.headers_cut);
    put_le32(p + 48, r.n_parts);
    put_le16(p + 54, (uint16_t)(r.parts.n - (size_t)r.n_parts * RECORD_PART_BYTES));
    for (size_t i = 0; i < SECTIONS; i++) {
        if (i > 0) {
            put_le32(p + 52 + 4 * i, (uint32_t)s[i].n);
        }
        memcpy(p + at, s[i].p, s[i].n);
        at += s[i].n;
    }
    buf_commit(out, at);
    return OK;
}

enum err pack_record(struct pack_encoder *e, struct slice record, struct buf *out_packed, struct buf *out_threading)
{
    struct msg_record r;
    TRY(msg_record_decode(record, &r));
    if (record.n > PACK_RECORD_RAW_MAX || 16 + r.references.n > PACK_THREADING_BYTES_MAX) {
        return ERR_LIMIT;
    }
    const struct slice s[SECTIONS] = {r.envelope, r.headers, r.bodystructure, r.body, r.parts};
    const uint64_t v[] = {zigzag(r.sent_zone_min),
                          r.size_bytes,
                          r.header_bytes,
                          r.lines,
                          zigzag(r.sent_s),
                          r.headers_cut,
                          r.n_parts,
                          s[0].n,
                          s[1].n,
                          s[2].n,
                          s[3].n,
                          s[4].n};
    uint8_t *p = e->result;
    size_t at = 6;
    size_t n = 0;
    p[4] = CODING_ALONE;
    p[5] = record.p[1];
    for (size_t i = 0; i < sizeof(v) / sizeof(v[0]); i++) {
        at += varint_put(p + at, v[i]);
    }
    for (size_t i = 0; i < SECTIONS; i++) {
        memcpy(e->plain + n, s[i].p, s[i].n);
        n += s[i].n;
    }
    LZ4_resetStreamHC_fast(e->lz4, 3);
    int got = LZ4_compress_HC_continue(e->lz4, (const char *)e->plain, (char *)p + at, (int)n, (int)n);
    if (got <= 0 || LZ4_decompress_safe((const char *)p + at, (char *)e->again, got, (int)n) != (int)n ||
        memcmp(e->again, e->plain, n) != 0) {
        p[4] = CODING_PLAIN;
        memcpy(p + at, e->plain, n);
        got = (int)n;
    }
    at += (size_t)got;
    put_le32(p, crc32c(0, p + 4, at - 4));
    uint8_t *t;
    TRY(buf_reserve(out_threading, 16 + r.references.n, &t));
    TRY(buf_append(out_packed, p, at));
    put_le64(t, r.message_id);
    put_le64(t + 8, r.base_subject);
    memcpy(t + 16, r.references.p, r.references.n);
    buf_commit(out_threading, 16 + r.references.n);
    return OK;
}
