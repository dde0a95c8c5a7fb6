/* The criteria and the rows of ReadSortKeys.
 *
 *     le16 bytes of the key   le16 bytes of the links   key   links
 *
 * The key has a part for each criterion and ends with the be32 UID. memcmp puts keys in the order of SORT: a number is
 * be64, a text is casemapped and ends with a NUL, and a part in reverse order has all its bits inverted. So no key is
 * the beginning of another one.
 *
 * Only SORT_KEY_THREAD gives links. They name texts by their hashes:
 *
 *     u8 whether it is a reply or forward   le64 base subject   le64 Message-ID   le64 each reference, the parent last
 *
 * Frontends keep rows, so a change in how they are made needs new numbers for the criteria. */
#pragma once

#include "proto/base/bytes.h"

/* On the wire. */
enum sort_key {
    SORT_KEY_ARRIVAL = 1,
    SORT_KEY_SIZE = 2,
    SORT_KEY_DATE = 3,
    SORT_KEY_SUBJECT = 4,
    SORT_KEY_FROM = 5,
    SORT_KEY_TO = 6,
    SORT_KEY_CC = 7,
    SORT_KEY_DISPLAYFROM = 8,
    SORT_KEY_DISPLAYTO = 9,
    SORT_KEY_THREAD = 10, /* as DATE, and the row has links; it stands alone */
};
#define SORT_REVERSE 0x80u
#define SORT_CRITERIA_MAX 9

#define SORT_ROW_HEAD_BYTES 4
#define SORT_UID_BYTES 4
#define SORT_NUMBER_BYTES 8
#define SORT_TEXT_BYTES_MAX 1024 /* a longer text is compared by its beginning */

#define SORT_LINKS_REPLY 0
#define SORT_LINKS_SUBJECT 1 /* 0: it is empty */
#define SORT_LINKS_ID 9      /* 0: the message has no valid one */
#define SORT_LINKS_REFERENCES 17

static inline enum sort_key sort_key_of(uint8_t criterion)
{
    return (enum sort_key)(criterion & ~SORT_REVERSE);
}

static inline struct slice sort_row_key(const uint8_t *row)
{
    return slice_make(row + SORT_ROW_HEAD_BYTES, get_le16(row));
}

static inline struct slice sort_row_links(const uint8_t *row)
{
    return slice_make(row + SORT_ROW_HEAD_BYTES + get_le16(row), get_le16(row + 2));
}

static inline uint32_t sort_row_uid(const uint8_t *row)
{
    return get_be32(row + SORT_ROW_HEAD_BYTES + get_le16(row) - SORT_UID_BYTES);
}

static inline size_t sort_row_bytes(const uint8_t *row)
{
    return (size_t)SORT_ROW_HEAD_BYTES + get_le16(row) + get_le16(row + 2);
}
