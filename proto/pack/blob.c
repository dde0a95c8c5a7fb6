/* The head of a blob, and blobs as a whole. */
#include "proto/pack/blob.h"

#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/scope.h"
#include "proto/pack/coding.h"

/* The first byte is this plus the number of frames. Other values are left for later forms. */
#define FORM_BODY 0x10u

static enum err parse_frame(struct reader *in, struct pack_frame *out)
{
    uint8_t coding = reader_u8(in);
    uint64_t raw = reader_varint(in);
    uint64_t payload = coding == CODING_PLAIN ? raw : reader_varint(in);
    if (in->failed || (coding >= CODINGS && coding != CODING_SPLIT) || raw > PACK_FRAME_RAW_MAX || payload == 0 ||
        payload > raw) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->coding = coding;
    out->raw_bytes = (uint32_t)raw;
    out->stored_bytes = (uint32_t)payload + CHECKSUM_BYTES;
    return OK;
}

enum err pack_blob_parse(struct slice first, size_t blob_bytes, struct pack_blob *out)
{
    struct reader in = reader_make(first);
    struct pack_blob b = {.n_frames = reader_u8(&in) - FORM_BODY};
    if (b.n_frames == 0 || b.n_frames > PACK_BLOB_FRAMES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (uint32_t i = 0; i < b.n_frames; i++) {
        TRY(parse_frame(&in, &b.frames[i]));
    }
    uint32_t off = (uint32_t)(first.n - reader_left(&in));
    for (uint32_t i = 0; i < b.n_frames; i++) {
        b.frames[i].raw_off = b.raw_bytes;
        b.frames[i].stored_off = off;
        b.raw_bytes += b.frames[i].raw_bytes;
        off += b.frames[i].stored_bytes;
    }
    if (off != blob_bytes) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = b;
    return OK;
}

size_t pack_blob_head_put(uint8_t out[PACK_BLOB_HEAD_MAX], const struct pack_frame *frames, size_t n)
{
    ASSERT(n >= 1 && n <= PACK_BLOB_FRAMES_MAX);
    size_t at = 0;
    out[at++] = (uint8_t)(FORM_BODY + n);
    for (size_t i = 0; i < n; i++) {
        out[at++] = frames[i].coding;
        at += varint_put(out + at, frames[i].raw_bytes);
        if (frames[i].coding != CODING_PLAIN) {
            at += varint_put(out + at, frames[i].stored_bytes - CHECKSUM_BYTES);
        }
    }
    return at;
}

enum err pack_blob_join(const struct pack_frame *frames, size_t n, struct slice stored, struct buf *out)
{
    uint8_t head[PACK_BLOB_HEAD_MAX];
    uint8_t *p;
    size_t head_bytes = pack_blob_head_put(head, frames, n);
    TRY(buf_reserve(out, head_bytes + stored.n, &p));
    memcpy(p, head, head_bytes);
    memcpy(p + head_bytes, stored.p, stored.n);
    buf_commit(out, head_bytes + stored.n);
    return OK;
}

enum err pack_blob_encode(struct pack_encoder *e, struct slice octets, struct buf *out)
{
    ASSERT(octets.n <= (size_t)PACK_BLOB_RAW_MAX);
    SCOPED_BUF(stored, PACK_BLOB_STORED_MAX);
    struct pack_frame frames[PACK_BLOB_FRAMES_MAX];
    size_t n = 0;
    for (size_t off = 0; off < octets.n; off += PACK_FRAME_RAW_MAX) {
        TRY(pack_frame_encode(e, slice_sub(octets, off, off + PACK_FRAME_RAW_MAX), &frames[n++], &stored));
    }
    return pack_blob_join(frames, n, buf_slice(&stored), out);
}

enum err pack_blob_decode(struct pack_decoder *d, struct slice blob, struct buf *out)
{
    struct pack_blob b;
    uint8_t *p;
    TRY(pack_blob_parse(blob, blob.n, &b));
    TRY(buf_reserve(out, b.raw_bytes, &p));
    for (uint32_t i = 0; i < b.n_frames; i++) {
        const struct pack_frame *f = &b.frames[i];
        TRY(pack_frame_decode(d, f, slice_make(blob.p + f->stored_off, f->stored_bytes), p + f->raw_off));
    }
    buf_commit(out, b.raw_bytes);
    return OK;
}
