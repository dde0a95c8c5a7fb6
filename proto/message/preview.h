/* The first words of a message, for a list of mail (RFC 8970). They come from the first part in plain text or HTML that
 * has any, not from an attachment, and as its reader sees them (view.h). Runs of blanks and controls become one space.
 * Quoted lines are left out; a part that has only these gives them, behind one ">". Long URLs are cut. An encrypted
 * text has none. */
#pragma once

#include "proto/message/message.h"

#define MSG_PREVIEW_CHARACTERS 200
/* A text is read in steps until there are enough characters, and no more than this of a message's texts. */
#define MSG_PREVIEW_READ_BYTES_MAX ((uint32_t)512 * 1024)

struct msg_preview {
    uint8_t utf8[4 * MSG_PREVIEW_CHARACTERS];
    size_t bytes;
    size_t characters;
};

/* Appends these bytes of the message. */
typedef enum err (*msg_preview_read_fn)(void *ctx, uint32_t offset, uint32_t bytes, struct buf *out);

/* The record needs its parts. ERR_CORRUPT, ERR_NOMEM, and the errors of `read`. */
MUST_CHECK enum err msg_preview_make(const struct msg_record *r, msg_preview_read_fn read, void *ctx,
                                     struct msg_preview *out);
