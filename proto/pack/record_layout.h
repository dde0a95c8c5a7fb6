/* What the writer and the reader of packed records agree on. README.md has the layout. */
#pragma once

#include "proto/message/record.h"
#include "proto/pack/coding.h"
#include "proto/pack/record.h"

/* In their stored order. ENVELOPE is the front block, and the others are the back block. */
enum section { SECTION_ENVELOPE, SECTION_HEADERS, SECTION_BODYSTRUCTURE, SECTION_BODY, SECTION_PARTS, SECTIONS };

/* The varints of the head, in their stored order. */
enum number {
    NUMBER_CODING,
    NUMBER_FLAGS,
    NUMBER_SENT_ZONE,
    NUMBER_SENT,
    NUMBER_SIZE,
    NUMBER_HEADER_BYTES,
    NUMBER_LINES,
    NUMBER_HEADERS_CUT,
    NUMBER_PARTS,
    NUMBER_SECTION_BYTES, /* one for each section */
    NUMBER_FRONT_BYTES = NUMBER_SECTION_BYTES + SECTIONS,
    NUMBERS,
};

#define FLAGS_LACKS 7u
#define FLAG_HAS_ATTACHMENT 8u
#define FLAG_OLDER 16u

/* Message-ID and base subject, before the references. */
#define THREADING_FIXED_BYTES 16u

static inline struct slice *section_of(struct msg_record *r, enum section section)
{
    struct slice *const all[SECTIONS] = {&r->envelope, &r->headers, &r->bodystructure, &r->body, &r->parts};
    return all[section];
}

/* Signed numbers near 0 become small ones: 0, -1, 1, -2 are 0, 1, 2, 3. */
static inline uint64_t zigzag_put(int64_t v)
{
    return (uint64_t)v << 1 ^ (0 - ((uint64_t)v >> 63));
}

static inline int64_t zigzag_get(uint64_t v)
{
    return (int64_t)(v >> 1 ^ (0 - (v & 1)));
}
