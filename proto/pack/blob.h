/* A blob is the stored form of a body, or of one piece of a staged body: a head, then one or two frames, each of which
 * is decoded alone. README.md has the layout.
 *
 * Writing, with the loop's encoder:
 *
 *     pack_frame_encode(encoder, octets, &frames[n++], &stored);        for each 64 KiB, and for the rest
 *     pack_blob_join(frames, n, buf_slice(&stored), &blob);             or pack_blob_head_put, and send both parts
 *
 * Reading, with the thread's decoder:
 *
 *     pack_blob_parse(first_bytes, blob_bytes, &blob);
 *     pack_frame_decode(decoder, &blob.frames[i], <stored_bytes from stored_off on>, octets);
 */
#pragma once

#include "proto/base/buf.h"
#include "proto/pack/encoder.h"

#define PACK_FRAME_RAW_MAX 65536u
#define PACK_FRAME_STORED_MAX (PACK_FRAME_RAW_MAX + 4) /* no frame takes more than 4 bytes above its octets */
#define PACK_BLOB_FRAMES_MAX 2u
#define PACK_BLOB_RAW_MAX (PACK_BLOB_FRAMES_MAX * PACK_FRAME_RAW_MAX)
#define PACK_BLOB_HEAD_MAX 16u
/* This is a little more than 128 KiB: octets that do not compress grow by the head and the checksums. */
#define PACK_BLOB_STORED_MAX (PACK_BLOB_HEAD_MAX + PACK_BLOB_FRAMES_MAX * PACK_FRAME_STORED_MAX)

struct pack_frame {
    uint32_t raw_bytes;    /* octets of the mail, 1 to PACK_FRAME_RAW_MAX */
    uint32_t stored_bytes; /* what they take in the blob */
    uint32_t raw_off;      /* of its first octet among those of the blob; set by pack_blob_parse only */
    uint32_t stored_off;   /* of its first byte in the blob, head included; set by pack_blob_parse only */
    uint8_t coding;        /* how it is stored; it means nothing outside this folder */
};

struct pack_blob {
    uint32_t raw_bytes; /* of all frames */
    uint32_t n_frames;  /* at least 1 */
    struct pack_frame frames[PACK_BLOB_FRAMES_MAX];
};

/* --- heads: no codec is called, so apply may use these --- */

/* first: the blob's first PACK_BLOB_HEAD_MAX bytes or more, or all of a shorter one. blob_bytes: its whole length.
 * ERR_CORRUPT unless the head is sound and its frames end exactly where the blob ends. */
MUST_CHECK enum err pack_blob_parse(struct slice first, size_t blob_bytes, struct pack_blob *out);
/* Writes the head for 1 to PACK_BLOB_FRAMES_MAX frames and returns its length. Their bytes follow it in order. */
size_t pack_blob_head_put(uint8_t out[PACK_BLOB_HEAD_MAX], const struct pack_frame *frames, size_t n);
/* Appends that head and `stored`, the bytes of the frames. On ERR_NOMEM or ERR_LIMIT out is as it was. */
MUST_CHECK enum err pack_blob_join(const struct pack_frame *frames, size_t n, struct slice stored, struct buf *out);

/* --- encoding --- */

/* Appends the stored form of 1 to PACK_FRAME_RAW_MAX octets to out, which grows by no more than that form. It has been
 * decoded again and compared. Octets stay plain when compressing saves less than 1/16 of them, or fails in any way, so
 * the only errors are those of out: ERR_NOMEM and ERR_LIMIT, which leave it as it was. */
MUST_CHECK enum err pack_frame_encode(struct pack_encoder *e, struct slice octets, struct pack_frame *out_frame,
                                      struct buf *out);
/* Appends a whole blob of 1 to PACK_BLOB_RAW_MAX octets, for callers that have them in one piece. Errors as above. */
MUST_CHECK enum err pack_blob_encode(struct pack_encoder *e, struct slice octets, struct buf *out);

/* --- decoding --- */

/* About 400 KiB, all of it allocated at the start. A thread owns one. */
struct pack_decoder;

/* ERR_NOMEM. */
MUST_CHECK enum err pack_decoder_new(struct pack_decoder **out);
/* Takes NULL. */
void pack_decoder_free(struct pack_decoder *d);

/* frame: as pack_blob_parse or pack_frame_encode gave it. Writes frame->raw_bytes octets to out, and never more.
 * ERR_CORRUPT when `stored` does not give the octets that were encoded; what is in out then means nothing. */
MUST_CHECK enum err pack_frame_decode(struct pack_decoder *d, const struct pack_frame *frame, struct slice stored,
                                      uint8_t *out);
/* Appends all octets of a whole blob. On ERR_CORRUPT, ERR_NOMEM or ERR_LIMIT out is as it was. */
MUST_CHECK enum err pack_blob_decode(struct pack_decoder *d, struct slice blob, struct buf *out);
