/* Gives a body a Content-Transfer-Encoding (RFC 2045, 6.7 and 6.8), or repairs the lines of one that has it. No line
 * that is written begins with "-", so none can be taken for a delimiter.
 *
 * Pure, and resumable at every byte. The functions append to out, and fail as it does. */
#pragma once

#include "proto/base/buf.h"

#define MSG_BASE64_LINE_OCTETS 57 /* they make 76 characters */

enum msg_encoder_kind {
    MSG_ENCODE_BASE64,
    MSG_ENCODE_QUOTED_PRINTABLE,
    /* The input has that encoding already, but with 8-bit octets or long lines. It decodes as before. */
    MSG_REPAIR_BASE64,
    MSG_REPAIR_QUOTED_PRINTABLE
};

/* Begins with its kind set, and the rest zeroed. */
struct msg_encoder {
    enum msg_encoder_kind kind;
    size_t column;
    /* The last octets are not encoded yet, since that depends on whether a line end or a delimiter follows. */
    size_t n_octets;
    uint8_t octets[MSG_BASE64_LINE_OCTETS + 2];
};

MUST_CHECK enum err msg_encoder_feed(struct msg_encoder *e, struct slice in, struct buf *out);
/* The body ends with the message. The last line of base64 gets no line end. */
MUST_CHECK enum err msg_encoder_finish(struct msg_encoder *e, struct buf *out);
/* A delimiter follows. The line end in front of it is not the part's (RFC 2046, 5.1.1), and is not encoded. */
MUST_CHECK enum err msg_encoder_finish_part(struct msg_encoder *e, struct buf *out);

/* Copies a header with another value in each Content-Transfer-Encoding, since readers differ in which one they believe.
 */
MUST_CHECK enum err msg_header_relabel(struct slice header, const char *encoding, struct buf *out);
