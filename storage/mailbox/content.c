#include "storage/mailbox/content.h"

#include "proto/base/minmax.h"
#include "proto/rpc/flags.h"
#include "replication/log/body.h"
#include "storage/mailbox/content_frame.h"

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

static enum err stored_read(const struct store *s, struct body_ref ref, uint64_t offset, size_t bytes, struct buf *out)
{
    return repl_body_read(s->t, s->prefix, ref.index, ref.ordinal, offset, bytes, out);
}

/* --- octets --- */

struct blob {
    struct body_ref ref;
    struct slice first; /* its first bytes, which are all of most blobs */
    struct pack_blob head;
    uint8_t scratch[BODY_SHORT_BYTES_MAX];
};

static enum err blob_open(const struct store *s, struct body_ref ref, struct blob *out)
{
    out->ref = ref;
    TRY(repl_body_start(s->t, s->prefix, ref.index, ref.ordinal, out->scratch, &out->first));
    uint64_t stored_bytes = out->first.n;
    if (stored_bytes == REPL_BODY_CHUNK_DATA) {
        TRY(repl_body_bytes(s->t, s->prefix, ref.index, ref.ordinal, &stored_bytes));
    }
    return pack_blob_parse(out->first, stored_bytes, &out->head);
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

/* Appends octets [from, to) of a blob. */
static enum err blob_read(const struct store *s, struct body_ref ref, uint32_t from, uint32_t to, struct buf *out)
{
    struct blob b;
    struct frame_reader *reader;
    TRY(blob_open(s, ref, &b));
    if (b.head.raw_bytes != ref.bytes) {
        return ERR_CORRUPT;
    }
    TRY(frame_reader_of_thread(&reader));
    for (uint32_t i = 0; i < b.head.n_frames; i++) {
        const struct pack_frame *frame = &b.head.frames[i];
        uint32_t begin = u32_max(from, frame->raw_off);
        uint32_t end = u32_min(to, frame->raw_off + frame->raw_bytes);
        struct slice stored;
        if (begin < end) {
            TRY(frame_bytes(s, &b, frame, reader, &stored));
            TRY(frame_reader_read(reader, frame, stored, begin - frame->raw_off, end - begin, out));
        }
    }
    return OK;
}

static enum err extents_read(const struct store *s, struct body_ref body, uint64_t from, uint64_t to, struct buf *out)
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
            TRY(stored_read(s, x.ref, from - x.offset, upto - from, out));
        }
        from = upto;
    }
    return OK;
}

enum err content_body_read(const struct store *s, struct body_ref body, uint64_t offset, size_t bytes, struct buf *out)
{
    size_t len = out->len;
    if (!body.blob && body.bytes <= BODY_INLINE_MAX) { /* such a body is rarely staged: do not look for pieces first */
        enum err plain = stored_read(s, body, offset, bytes, out);
        if (plain != ERR_UNSUPPORTED) {
            return plain;
        }
    }
    enum err e = extents_read(s, body, offset, offset + bytes, out);
    if (e != OK) {
        buf_truncate(out, len);
    }
    return e;
}

enum err content_read(const struct store *s, const struct email_row *email, uint64_t offset, size_t bytes,
                      struct buf *out)
{
    return store_required(content_body_read(s, email_body(email), offset, bytes, out));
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

/* --- stored bytes --- */

static enum err blob_copy(const struct store *s, struct body_ref ref, struct buf *out)
{
    uint64_t bytes;
    TRY(repl_body_bytes(s->t, s->prefix, ref.index, ref.ordinal, &bytes));
    if (bytes == 0 || bytes > PACK_BLOB_STORED_MAX) {
        return ERR_CORRUPT;
    }
    return store_required(stored_read(s, ref, 0, bytes, out));
}

enum err content_attachment(const struct store *s, struct body_ref body, struct buf *out, bool *out_attached)
{
    if (body.bytes > BODY_INLINE_MAX) {
        *out_attached = false;
        return OK;
    }
    enum err e = body.blob ? blob_copy(s, body, out) : stored_read(s, body, 0, body.bytes, out);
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
        return ERR_CORRUPT;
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
