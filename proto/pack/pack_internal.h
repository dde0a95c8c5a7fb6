/* The insides of the encoder and the decoder, and the steps that frames are made of. */
#pragma once

#include <lz4.h>
#include <zstd.h>

#include "proto/pack/base64_run.h"
#include "proto/pack/blob.h"
#include "proto/pack/coding.h"
#include "proto/pack/record.h"

/* The frame header of RFC 8878, 3.1.1.1. It is not stored. */
#define ZSTD_HEAD_BYTES 6

struct pack_decoder {
    ZSTD_DCtx *zstd;
    ZSTD_DDict *dictionaries[PACK_DICTIONARIES];
    struct base64_tables base64;
    uint8_t frame[ZSTD_HEAD_BYTES + PACK_FRAME_RAW_MAX]; /* zstd wants its header and the blocks in one piece */
    uint8_t data[BASE64_RUN_DATA_MAX];
    uint8_t octets[PACK_FRAME_RAW_MAX]; /* A decoded frame of which the caller needs only a part. */
};

struct pack_encoder {
    ZSTD_CCtx *zstd_small; /* with the dictionary */
    ZSTD_CCtx *zstd_medium;
    ZSTD_CCtx *zstd_large;
    struct pack_decoder *decoder;
    LZ4_stream_t lz4_loaded; /* has seen the dictionary in `window`, and nothing else */
    LZ4_stream_t lz4;
    struct buf unpacked;                     /* scratch for the comparison of a record */
    uint8_t window[2 * PACK_RECORD_RAW_MAX]; /* the dictionary, then the sections of a record */
    uint8_t octets[PACK_FRAME_RAW_MAX];      /* the blocks of a split frame; the frame decoded again */
    uint8_t zstd_frame[ZSTD_COMPRESSBOUND(PACK_FRAME_RAW_MAX)]; /* as zstd wrote it */
    uint8_t stored[PACK_FRAME_STORED_MAX];                      /* the frame or record that is being made */
};

/* Bytes that are plain, or zstd's blocks. */
struct pack_block {
    uint8_t coding; /* below CODINGS */
    struct slice stored;
};

/* Compressing pays when it saves a sixteenth. */
static inline bool pack_pays(size_t raw_bytes, size_t stored_bytes)
{
    return stored_bytes * 16 <= raw_bytes * 15;
}

/* Writes at most raw.n bytes to out. */
struct pack_block pack_block_encode(struct pack_encoder *e, struct slice raw, uint8_t *out);
/* False unless the block gives exactly raw_bytes. It has at most PACK_FRAME_RAW_MAX bytes. */
bool pack_block_decode(struct pack_decoder *d, struct pack_block block, uint8_t *out, size_t raw_bytes);
