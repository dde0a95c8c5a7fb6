/* A storage node can put the compressed frames of a message into a reply's attachment instead of the message's octets.
 * This module describes such an attachment on the node, and unpacks it in the frontend. README.md has the layout.
 *
 * A packed attachment and its description together are never longer than the unpacked attachment. So the node applies
 * its size limits to the unpacked size. */
#pragma once

#include "proto/message/delivery_fields.h"
#include "proto/pack/blob.h"

/* The description of an attachment that is being written. */
struct packed_reply {
    struct buf frames;
    struct buf moves;
    size_t frames_end;  /* The position in the attachment after the last frame. */
    size_t saved_bytes; /* The attachment grows by this many bytes when it is unpacked. */
};

/* The octets of a frame that belong in the attachment. */
struct frame_range {
    uint32_t offset;
    uint32_t bytes;
};

void packed_reply_init(struct packed_reply *r);
void packed_reply_fini(struct packed_reply *r);

/* Returns true if the stored frame and its description are shorter than `bytes` of the frame's octets. */
bool packed_reply_saves(const struct pack_frame *frame, uint32_t bytes);
/* Records that the attachment contains the stored frame at `position`. packed_reply_saves must be true for the range.
 * Fails with ERR_NOMEM. */
MUST_CHECK enum err packed_reply_add_frame(struct packed_reply *r, size_t position, const struct pack_frame *frame,
                                           struct frame_range range);
/* Records that the delivery fields at `position` of the unpacked attachment must be moved. Fails with ERR_NOMEM. */
MUST_CHECK enum err packed_reply_add_move(struct packed_reply *r, size_t position, struct delivery_fields_move move);
/* Removes all that was recorded since `earlier` was copied from `r`. */
void packed_reply_rewind(struct packed_reply *r, const struct packed_reply *earlier);

/* An attachment and its description, as they were received. */
struct packed_attachment {
    struct slice bytes;
    struct slice frames;
    struct slice moves;
};

/* Writes the unpacked attachment to `out`. Fails with ERR_CORRUPT if the input is malformed or damaged, uses an unknown
 * dictionary, or does not unpack to exactly `out_bytes`. The content of `out` is then undefined. */
MUST_CHECK enum err packed_reply_unpack(struct pack_decoder *d, const struct packed_attachment *in, uint8_t *out,
                                        size_t out_bytes);
