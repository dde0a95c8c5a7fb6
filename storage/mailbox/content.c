#include "storage/mailbox/content.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "replication/log/body.h"
#include "storage/mailbox/archive_location.h"
#include "storage/mailbox/content_frame.h"

#define CHUNK_CRC_BYTES (KV_CHUNK_BYTES - REPL_BODY_CHUNK_DATA)

/* Octets of a body that are stored in one form under one name: all of the body, or a piece of a staged one. */
struct extent {
    struct body_ref ref;
    uint64_t offset; /* of its first octet in the body */
};

/* The extent that holds an octet of the body. */
static enum err extent_at(const struct store *s, struct body_ref body, uint64_t offset, struct extent *out)
{
    struct repl_piece piece;
    *out = (struct extent){.ref = body};
    if (body.blob) {
        return OK;
    }
    enum err e = repl_body_piece(s->t, s->prefix, body.index, offset, &piece);
    if (e != OK) {
        return store_optional(e);
    }
    out->offset = piece.offset;
    out->ref = (struct body_ref){.index = piece.index,
                                 .ordinal = REPL_ORDINAL_PIECE,
                                 .blob = piece.raw_bytes != 0,
                                 .bytes = repl_piece_span(piece.bytes, piece.raw_bytes)};
    return OK;
}

/* Returns e. */
static enum err report(const struct store *s, struct body_ref ref, enum err e)
{
    repl_body_report(s->t, s->prefix, ref.index, ref.ordinal);
    return e;
}

static enum err report_if_missing(const struct store *s, struct body_ref ref, enum err e)
{
    if (e == ERR_NOTFOUND) {
        return report(s, ref, e);
    }
    return e;
}

/* The bytes lie within the extent. */
static enum err stored_read(const struct store *s, struct body_ref ref, uint64_t offset, size_t bytes, struct buf *out)
{
    return report_if_missing(s, ref, repl_body_read(s->t, s->prefix, ref.index, ref.ordinal, offset, bytes, out));
}

/* --- octets --- */

/* Where a read appends its result. */
struct content_output {
    struct buf *buf;
    struct packed_reply *packed; /* If this is not NULL, frames may be appended as they are stored. */
};

struct blob {
    struct body_ref ref;
    struct slice first; /* its first bytes, which are all of most blobs */
    struct pack_blob head;
    uint8_t scratch[BODY_SHORT_BYTES_MAX];
};

static enum err blob_open(const struct store *s, struct body_ref ref, struct blob *out)
{
    out->ref = ref;
    TRY(report_if_missing(s, ref, repl_body_start(s->t, s->prefix, ref.index, ref.ordinal, out->scratch, &out->first)));
    uint64_t stored_bytes = out->first.n;
    if (stored_bytes == REPL_BODY_CHUNK_DATA) {
        TRY(repl_body_bytes(s->t, s->prefix, ref.index, ref.ordinal, &stored_bytes));
    }
    if (pack_blob_parse(out->first, stored_bytes, &out->head) != OK) {
        return report(s, ref, ERR_HERE(ERR_CORRUPT)); /* its first row is sound, so another one is missing */
    }
    return OK;
}

/* The stored bytes of a frame: where they lie in the store, or gathered from several rows. */
static enum err frame_bytes(const struct store *s, const struct blob *b, const struct pack_frame *frame,
                            struct frame_reader *reader, struct slice *out)
{
    size_t end = (size_t)frame->stored_off + frame->stored_bytes;
    if (end <= b->first.n) {
        *out = slice_sub(b->first, frame->stored_off, end);
        return OK;
    }
    struct buf *scratch = frame_reader_room(reader);
    TRY(stored_read(s, b->ref, frame->stored_off, frame->stored_bytes, scratch));
    *out = buf_slice(scratch);
    return OK;
}

static enum err frame_append_stored(const struct store *s, const struct blob *b, const struct pack_frame *frame,
                                    struct frame_range range, struct content_output out)
{
    const size_t end = (size_t)frame->stored_off + frame->stored_bytes;
    TRY(packed_reply_add_frame(out.packed, out.buf->len, frame, range));
    if (end <= b->first.n) {
        return buf_append_slice(out.buf, slice_sub(b->first, frame->stored_off, end));
    }
    return stored_read(s, b->ref, frame->stored_off, frame->stored_bytes, out.buf);
}

static enum err frame_append(const struct store *s, const struct blob *b, const struct pack_frame *frame,
                             struct frame_range range, struct content_output out)
{
    struct frame_reader *reader;
    struct slice stored;
    if (out.packed != NULL && packed_reply_saves(frame, range.bytes)) {
        return frame_append_stored(s, b, frame, range, out);
    }
    TRY(frame_reader_of_thread(&reader));
    TRY(frame_bytes(s, b, frame, reader, &stored));
    return frame_reader_read(reader, frame, stored, range.offset, range.bytes, out.buf);
}

/* Appends octets [from, to) of a blob. */
static enum err blob_read(const struct store *s, struct body_ref ref, uint32_t from, uint32_t to,
                          struct content_output out)
{
    struct blob b;
    TRY(blob_open(s, ref, &b));
    if (b.head.raw_bytes != ref.bytes) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (uint32_t i = 0; i < b.head.n_frames; i++) {
        const struct pack_frame *frame = &b.head.frames[i];
        uint32_t begin = u32_max(from, frame->raw_off);
        uint32_t end = u32_min(to, frame->raw_off + frame->raw_bytes);
        if (begin < end) {
            TRY(frame_append(s, &b, frame, (struct frame_range){begin - frame->raw_off, end - begin}, out));
        }
    }
    return OK;
}

static enum err extents_read(const struct store *s, struct body_ref body, uint64_t from, uint64_t to,
                             struct content_output out)
{
    while (from < to) {
        struct extent x;
        TRY(extent_at(s, body, from, &x));
        uint64_t upto = u64_min(to, x.offset + x.ref.bytes);
        if (upto <= from) {
            return ERR_NOTFOUND;
        }
        if (x.ref.blob) {
            TRY(blob_read(s, x.ref, (uint32_t)(from - x.offset), (uint32_t)(upto - x.offset), out));
        } else {
            TRY(stored_read(s, x.ref, from - x.offset, upto - from, out.buf));
        }
        from = upto;
    }
    return OK;
}

static enum err body_append(const struct store *s, struct body_ref body, uint64_t offset, size_t bytes,
                            struct content_output out)
{
    size_t len = out.buf->len;
    if (!body.blob && body.bytes <= BODY_INLINE_MAX) { /* such a body is rarely staged: do not look for pieces first */
        enum err plain = repl_body_read(s->t, s->prefix, body.index, body.ordinal, offset, bytes, out.buf);
        if (plain != ERR_UNSUPPORTED && plain != ERR_NOTFOUND) {
            return plain;
        }
    }
    enum err e = extents_read(s, body, offset, offset + bytes, out);
    if (e != OK) {
        buf_truncate(out.buf, len);
    }
    return e;
}

enum err content_body_read(const struct store *s, struct body_ref body, uint64_t offset, size_t bytes, struct buf *out)
{
    return body_append(s, body, offset, bytes, (struct content_output){out, NULL});
}

/* Turns an offset in the mail into one in the stub. */
static enum err stub_offset_find(const struct store *s, const struct email_row *email, uint64_t *io, size_t bytes)
{
    Pb__ArchiveLocation *l;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    TRY(archive_location_get(s, email, &arena, &l));
    const struct archive_span span = archive_location_span(l, email->body_bytes, (uint32_t)*io);
    if (span.is_frame || *io + bytes > span.offset + span.bytes) {
        return ERR_COLD;
    }
    *io = *io - span.offset + span.stub_offset;
    return OK;
}

static enum err shared_append(const struct store *s, const struct email_row *email, uint64_t offset, size_t bytes,
                              struct content_output out)
{
    if (email_is_archived(email) && offset + bytes > email->first_hole) {
        if (bytes == 0) {
            return OK;
        }
        TRY(stub_offset_find(s, email, &offset, bytes));
    }
    return store_required(body_append(s, email_body(email), offset, bytes, out));
}

enum err content_shared_read(const struct store *s, const struct email_row *email, uint64_t offset, size_t bytes,
                             struct buf *out)
{
    return shared_append(s, email, offset, bytes, (struct content_output){out, NULL});
}

struct stored_email {
    const struct store *store;
    const struct email_row *row;
    struct packed_reply *packed;
};

static enum err stored_email_read(const void *ctx, uint32_t offset, uint32_t bytes, struct buf *out)
{
    const struct stored_email *email = ctx;
    return shared_append(email->store, email->row, offset, bytes, (struct content_output){out, email->packed});
}

enum err content_read(const struct store *s, const struct email_row *email, uint64_t offset, size_t bytes,
                      struct buf *out)
{
    const struct shared_body body = {stored_email_read, &(struct stored_email){s, email, NULL}};
    return delivery_fields_read(&email->fields, body, (uint32_t)offset, (uint32_t)bytes, out);
}

static enum err packed_append(const struct stored_email *email, uint32_t offset, uint32_t bytes, struct buf *out)
{
    const size_t start = out->len;
    const size_t saved_before = email->packed->saved_bytes;
    const struct shared_body body = {stored_email_read, email};
    struct delivery_fields_move move;
    TRY(delivery_fields_read_unmoved(&email->row->fields, body, offset, bytes, out, &move));
    if (move.distance == 0) {
        return OK;
    }
    if (email->packed->saved_bytes != saved_before) {
        return packed_reply_add_move(email->packed, start + saved_before, move);
    }
    delivery_fields_move_apply(move, out->base + out->off + start);
    return OK;
}

enum err content_read_packed(const struct store *s, const struct email_row *email, uint32_t offset, uint32_t bytes,
                             struct packed_reply *packed, struct buf *out)
{
    if (packed == NULL) {
        return content_read(s, email, offset, bytes, out);
    }
    const struct packed_reply before = *packed;
    const size_t len = out->len;
    const enum err e = packed_append(&(struct stored_email){s, email, packed}, offset, bytes, out);
    if (e != OK) {
        packed_reply_rewind(packed, &before);
        buf_truncate(out, len);
    }
    return e;
}

enum err content_body_bytes(const struct store *s, struct body_ref body, uint64_t *out_bytes)
{
    struct blob b;
    if (!body.blob) {
        return repl_body_bytes(s->t, s->prefix, body.index, body.ordinal, out_bytes);
    }
    TRY(store_required(blob_open(s, body, &b)));
    *out_bytes = b.head.raw_bytes;
    return OK;
}

/* --- rows --- */

/* The bytes in all chunks of an extent. */
static enum err chunks_sum(const struct store *s, struct body_ref ref, uint64_t *out_bytes)
{
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    struct key prefix = {.n = 0};
    struct slice rest;
    struct slice value;
    key_bytes(&prefix, s->prefix, STORE_PREFIX_BYTES - 1);
    key_u8(&prefix, 'B');
    key_u64(&prefix, ref.index);
    key_u16(&prefix, ref.ordinal);
    TRY(scan_open(&sc, s, &prefix));
    enum err e = scan_next(&sc, &rest, &value);
    for (*out_bytes = 0; e == OK; e = scan_next(&sc, &rest, &value)) {
        *out_bytes += u64_minus(value.n, CHUNK_CRC_BYTES);
    }
    return store_optional(e);
}

static enum err extent_check(const struct store *s, struct body_ref ref)
{
    uint64_t bytes = ref.bytes;
    uint64_t sum;
    struct blob b;
    if (ref.blob) {
        TRY(store_required(blob_open(s, ref, &b)));
        const struct pack_frame *last = &b.head.frames[b.head.n_frames - 1];
        bytes = (uint64_t)last->stored_off + last->stored_bytes;
    }
    TRY(chunks_sum(s, ref, &sum));
    if (sum != bytes) {
        return report(s, ref, ERR_HERE(ERR_CORRUPT));
    }
    return OK;
}

enum err content_body_check(const struct store *s, struct body_ref body)
{
    struct extent x;
    enum err worst = OK;
    for (uint64_t at = 0; at < body.bytes; at = x.offset + x.ref.bytes) {
        TRY(extent_at(s, body, at, &x));
        const enum err e = extent_check(s, x.ref);
        if (e != OK) {
            worst = e; /* further pieces may need a repair too */
        }
    }
    return worst;
}

/* Pieces come in the order of their entries. */
enum err content_body_has(const struct store *s, struct body_ref body, uint64_t index, uint16_t ordinal, bool *out)
{
    struct extent x = {.ref = body};
    *out = body.index == index && body.ordinal == ordinal;
    for (uint64_t at = 0; ordinal == REPL_ORDINAL_PIECE && at < body.bytes && x.ref.index < index;) {
        TRY(extent_at(s, body, at, &x));
        *out = x.ref.index == index;
        at = x.offset + x.ref.bytes;
    }
    return OK;
}

/* --- stored bytes --- */

static enum err blob_copy(const struct store *s, struct body_ref ref, struct buf *out)
{
    uint64_t bytes;
    TRY(repl_body_bytes(s->t, s->prefix, ref.index, ref.ordinal, &bytes));
    if (bytes == 0 || bytes > PACK_BLOB_STORED_MAX) {
        return report(s, ref, ERR_HERE(ERR_CORRUPT));
    }
    return store_required(stored_read(s, ref, 0, bytes, out));
}

enum err content_attachment(const struct store *s, struct body_ref body, struct buf *out, bool *out_attached)
{
    if (body.bytes > BODY_INLINE_MAX) {
        *out_attached = false;
        return OK;
    }
    enum err e = body.blob ? blob_copy(s, body, out)
                           : repl_body_read(s->t, s->prefix, body.index, body.ordinal, 0, body.bytes, out);
    if (e == ERR_NOTFOUND) {
        TRY(content_body_check(s, body)); /* it reports the piece, if the body is staged */
    }
    if (e != ERR_UNSUPPORTED) {
        TRY(store_required(e));
    }
    *out_attached = e == OK;
    return OK;
}

enum err content_chunk(const struct store *s, struct body_ref body, uint64_t offset, struct buf *out,
                       uint32_t *out_raw_bytes)
{
    struct extent x;
    TRY(extent_at(s, body, offset, &x));
    uint64_t from = offset - x.offset;
    if (from >= x.ref.bytes || (x.ref.blob && from != 0)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (x.ref.blob) {
        TRY(blob_copy(s, x.ref, out));
        *out_raw_bytes = x.ref.bytes;
        return OK;
    }
    TRY(store_required(stored_read(s, x.ref, from, u64_min(x.ref.bytes - from, STAGE_CHUNK_BYTES), out)));
    *out_raw_bytes = 0;
    return OK;
}
