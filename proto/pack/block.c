/* The calls of zstd. Only the blocks of its frames are stored: the blob's head has the sizes and the dictionary. */
#include "proto/pack/pack_internal.h"

/* Above this size a dictionary saves little, and using it costs time. */
#define SMALL_BYTES_MAX 16384u
/* Up to this size the fast strategy finds nearly all that level 3 does. */
#define MEDIUM_BYTES_MAX 32768u

/* The magic number; no content size, dictionary id or checksum; a window of 128 KiB. */
static const uint8_t zstd_head[ZSTD_HEAD_BYTES] = {0x28, 0xb5, 0x2f, 0xfd, 0x00, 0x38};

struct pack_block pack_block_encode(struct pack_encoder *e, struct slice raw, uint8_t *out)
{
    ZSTD_CCtx *zstd = e->zstd_large;
    uint8_t coding = CODING_COMPRESSED;
    if (raw.n <= SMALL_BYTES_MAX) {
        zstd = e->zstd_small;
        coding += PACK_DICTIONARY_NOW;
    } else if (raw.n <= MEDIUM_BYTES_MAX) {
        zstd = e->zstd_medium;
    }
    size_t n = ZSTD_compress2(zstd, e->zstd_frame, sizeof(e->zstd_frame), raw.p, raw.n);
    if (ZSTD_isError(n) || !pack_pays(raw.n, n - ZSTD_HEAD_BYTES)) {
        memcpy(out, raw.p, raw.n);
        return (struct pack_block){CODING_PLAIN, {out, raw.n}};
    }
    memcpy(out, e->zstd_frame + ZSTD_HEAD_BYTES, n - ZSTD_HEAD_BYTES);
    return (struct pack_block){coding, {out, n - ZSTD_HEAD_BYTES}};
}

static bool decompress(struct pack_decoder *d, struct pack_block block, uint8_t *out, size_t raw_bytes)
{
    const ZSTD_DDict *dictionary = d->dictionaries[block.coding - CODING_COMPRESSED];
    size_t n = ZSTD_HEAD_BYTES + block.stored.n;
    memcpy(d->frame, zstd_head, ZSTD_HEAD_BYTES);
    memcpy(d->frame + ZSTD_HEAD_BYTES, block.stored.p, block.stored.n);
    /* zstd would go on with whatever follows the last block, also with frames in the formats before its 1.0. */
    return ZSTD_findFrameCompressedSize(d->frame, n) == n &&
           ZSTD_decompress_usingDDict(d->zstd, out, raw_bytes, d->frame, n, dictionary) == raw_bytes;
}

bool pack_block_decode(struct pack_decoder *d, struct pack_block block, uint8_t *out, size_t raw_bytes)
{
    if (block.coding != CODING_PLAIN) {
        return block.coding < CODINGS && decompress(d, block, out, raw_bytes);
    }
    if (block.stored.n != raw_bytes) {
        return false;
    }
    memcpy(out, block.stored.p, raw_bytes);
    return true;
}
