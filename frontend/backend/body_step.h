/* How to cut a long read of a mail into calls. Storage decodes whole frames, so a frame that two calls share is decoded
 * twice. */
#pragma once

#include "proto/mail/flags.h"
#include "proto/pack/blob.h"

/* The octets to ask for at `offset` when `left` are wanted. bytes_max: of a call, at least PACK_FRAME_RAW_MAX. */
static inline uint32_t body_step(uint32_t offset, uint32_t left, uint32_t bytes_max)
{
    if (left <= bytes_max) {
        return left;
    }
    return bytes_max - (offset + bytes_max) % STAGE_CHUNK_BYTES % PACK_FRAME_RAW_MAX;
}
