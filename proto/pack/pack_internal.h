/* What the files of this folder share. */
#ifndef PROTO_PACK_PACK_INTERNAL_H
#define PROTO_PACK_PACK_INTERNAL_H

#include <lz4hc.h>
#include <zstd.h>

#include "proto/pack/blob.h"

#define CHECKSUM_BYTES 4

/* The first byte of a frame's description, and of a packed record. */
enum coding {
    CODING_PLAIN,
    CODING_ALONE, /* compressed without a dictionary */
    CODINGS,
};

/* The frame header of RFC 8878, 3.1.1.1, which is the same for all frames and is not stored. */
#define ZSTD_HEAD_BYTES 6

struct pack_encoder {
    ZSTD_CCtx *zstd;
    LZ4_streamHC_t *lz4;
    struct pack_decoder *decoder;
    uint8_t plain[PACK_FRAME_RAW_MAX];                      /* the sections of a record in their stored order */
    uint8_t result[ZSTD_COMPRESSBOUND(PACK_FRAME_RAW_MAX)]; /* what a codec wrote */
    uint8_t again[PACK_FRAME_RAW_MAX];                      /* the result, decoded for the comparison */
};

#endif /* PROTO_PACK_PACK_INTERNAL_H */
