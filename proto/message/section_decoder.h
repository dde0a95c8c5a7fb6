/* A range of a message without transfer encodings, as IMAP's BINARY sends it (RFC 3516). The body of each leaf in the
 * range is decoded. If the leaf's header is in the range too, its Content-Transfer-Encoding becomes "binary". All other
 * bytes pass as they are.
 *
 * Pure; it takes the range in any split, and can go on from a place that an earlier decoder has reached. */
#pragma once

#include "proto/message/message.h"
#include "proto/message/transfer.h"

struct msg_section_place {
    uint32_t at;      /* the next byte of the message */
    uint32_t decoded; /* bytes that have come out before it */
};

/* A leaf in base64 or quoted-printable. */
struct msg_encoded_part {
    uint32_t from; /* of its header; of its body if the header is not in the range */
    uint32_t body_off;
    uint32_t end;
    enum msg_encoding encoding;
};

/* All zeros is fit for fini. */
struct msg_section_decoder {
    struct msg_section_place place;
    struct msg_encoded_part *parts; /* in their order */
    size_t n_parts;
    size_t next; /* the first of them that ends behind the place */
    struct msg_pick header;
    struct msg_base64 base64;
    struct msg_qp qp;
};

/* For the bytes [from, end) of the record's message. ERR_UNSUPPORTED: a part in them has an unknown transfer encoding.
 * ERR_CORRUPT, ERR_NOMEM. */
MUST_CHECK enum err msg_section_decoder_init(struct msg_section_decoder *d, const struct msg_record *r, uint32_t from,
                                             uint32_t end);
void msg_section_decoder_fini(struct msg_section_decoder *d);
/* Takes the bytes from place.at on. With the last byte of the range all output has come. Errors are those of the buf.
 */
MUST_CHECK enum err msg_section_decoder_feed(struct msg_section_decoder *d, struct slice in, struct buf *out);
/* Whether the decoder holds nothing back, so that its place is one to seek to. */
bool msg_section_decoder_resumable(const struct msg_section_decoder *d);
void msg_section_decoder_seek(struct msg_section_decoder *d, struct msg_section_place place);
