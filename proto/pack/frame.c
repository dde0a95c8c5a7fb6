/* One frame of a blob: the blocks of a zstd frame, or the plain octets, and then the crc32c of the octets. */
#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/pack/pack_internal.h"

#define SAVING_MIN_SHARE 16

/* The magic number; no content size, dictionary id or checksum; a window of 128 KiB. */
static const uint8_t zstd_head[ZSTD_HEAD_BYTES] = {0x28, 0xb5, 0x2f, 0xfd, 0x00, 0x38};

struct pack_decoder {
    ZSTD_DCtx *zstd;
    uint8_t frame[ZSTD_HEAD_BYTES + PACK_FRAME_RAW_MAX]; /* zstd wants its header and the blocks in one piece */
};

enum err pack_decoder_new(struct pack_decoder **out)
{
    struct pack_decoder *d = mem_alloc(sizeof(*d));
    if (d == NULL) {
        return ERR_NOMEM;
    }
    memcpy(d->frame, zstd_head, sizeof(zstd_head));
    d->zstd = ZSTD_createDCtx();
    if (d->zstd == NULL) {
        pack_decoder_free(d);
        return ERR_NOMEM;
    }
    *out = d;
    return OK;
}

void pack_decoder_free(struct pack_decoder *d)
{
    if (d == NULL) {
        return;
    }
    (void)ZSTD_freeDCtx(d->zstd);
    mem_free(d);
}

static bool decompress(struct pack_decoder *d, struct slice blocks, uint8_t *out, size_t raw_bytes)
{
    size_t n = ZSTD_HEAD_BYTES + blocks.n;
    memcpy(d->frame + ZSTD_HEAD_BYTES, blocks.p, blocks.n);
    /* zstd would go on with whatever follows the last block, also with frames in the formats before its 1.0. */
    return ZSTD_findFrameCompressedSize(d->frame, n) == n &&
           ZSTD_decompressDCtx(d->zstd, out, raw_bytes, d->frame, n) == raw_bytes;
}

enum err pack_frame_decode(struct pack_decoder *d, const struct pack_frame *frame, struct slice stored, uint8_t *out)
{
    if (stored.n != frame->stored_bytes) {
        return ERR_CORRUPT;
    }
    struct slice payload = slice_make(stored.p, stored.n - CHECKSUM_BYTES);
    if (frame->coding == CODING_PLAIN) {
        memcpy(out, payload.p, frame->raw_bytes);
    } else if (!decompress(d, payload, out, frame->raw_bytes)) {
        return ERR_CORRUPT;
    }
    if (crc32c(0, out, frame->raw_bytes) != get_le32(payload.p + payload.n)) {
        return ERR_CORRUPT;
    }
    return OK;
}

/* False when the octets are better left plain. */
static bool compress(struct pack_encoder *e, struct slice octets, struct slice *out_blocks)
{
    size_t n = ZSTD_compress2(e->zstd, e->result, sizeof(e->result), octets.p, octets.n);
    if (ZSTD_isError(n)) {
        return false;
    }
    *out_blocks = slice_sub(slice_make(e->result, n), ZSTD_HEAD_BYTES, n);
    return out_blocks->n * SAVING_MIN_SHARE <= octets.n * (SAVING_MIN_SHARE - 1) &&
           decompress(e->decoder, *out_blocks, e->again, octets.n) && memcmp(e->again, octets.p, octets.n) == 0;
}

enum err pack_frame_encode(struct pack_encoder *e, struct slice octets, struct pack_frame *out_frame, struct buf *out)
{
    ASSERT(octets.n >= 1 && octets.n <= PACK_FRAME_RAW_MAX);
    struct pack_frame f = {.raw_bytes = (uint32_t)octets.n, .coding = CODING_ALONE};
    struct slice payload;
    uint8_t *p;
    if (!compress(e, octets, &payload)) {
        f.coding = CODING_PLAIN;
        payload = octets;
    }
    f.stored_bytes = (uint32_t)payload.n + CHECKSUM_BYTES;
    TRY(buf_reserve(out, f.stored_bytes, &p));
    memcpy(p, payload.p, payload.n);
    put_le32(p + payload.n, crc32c(0, octets.p, octets.n));
    buf_commit(out, f.stored_bytes);
    *out_frame = f;
    return OK;
}
