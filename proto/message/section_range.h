/* Where a section (RFC 9051, 6.4.5.1) lies in a message. */
#pragma once

#include "proto/message/message.h"

/* FetchSection.kind has the same numbers. */
enum msg_section_kind { MSG_SECTION_ALL, MSG_SECTION_HEADER, MSG_SECTION_TEXT, MSG_SECTION_MIME };

struct msg_section_path {
    const uint32_t *part;
    size_t n_part; /* 0: the message itself */
    enum msg_section_kind kind;
};

struct msg_range {
    uint32_t from;
    uint32_t length;
};

/* ERR_NOTFOUND: the record has no such part. ERR_CORRUPT. */
MUST_CHECK enum err msg_section_range(const struct msg_record *r, struct msg_section_path path, struct msg_range *out);
/* Up to `length` octets of the range, from its octet `from` on. */
struct msg_range msg_range_clip(struct msg_range whole, uint64_t from, uint64_t length);
