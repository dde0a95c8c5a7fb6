/* The stored form of a message's record (proto/message/message.h): its numbers in a short head, its sections in two LZ4
 * blocks, and a checksum for each. README.md has the layout.
 *
 * The hashes that only a delivery needs (message_id, base_subject, references) are no part of it. They travel beside it
 * as `threading`, and read as 0 and empty afterwards. So a record that was read from the store cannot be delivered
 * again: parse the octets instead.
 *
 * A reader keeps one `struct buf` as scratch, with a limit of PACK_RECORD_RAW_MAX or more. It starts empty, keeps a
 * copy of the dictionary from one call to the next, and must be used for nothing else. The reader replaces
 *
 *     msg_record_decode(bytes, &m)      by      pack_record_unpack(bytes, PACK_NEED_ENVELOPE, &scratch, &m)
 *
 * Reading needs no decoder object, and any thread may do it. */
#pragma once

#include "proto/message/message.h"
#include "proto/pack/encoder.h"

/* The form's limit, just above that of the store. A packed record is never longer than the plain one. */
#define PACK_RECORD_RAW_MAX 65536u
#define PACK_THREADING_BYTES_MAX (8u * (2 + 20))

/* Appends the packed form of a plain record to out_packed, and its hashes to out_threading. The result has been
 * unpacked again and compared. ERR_CORRUPT: it is no record. ERR_LIMIT: it is too long, or a buffer is full. ERR_NOMEM.
 * After an error both buffers are as they were. */
MUST_CHECK enum err pack_record(struct pack_encoder *e, struct slice record, struct buf *out_packed,
                                struct buf *out_threading);

/* --- no codec is called, so apply may use these --- */

/* Checks the head and the checksum of all bytes. out gets the numbers (size_bytes, sent_s and so on) and empty
 * sections. out_raw_bytes, which may be NULL, gets the length of what pack_record_expand gives. ERR_CORRUPT. */
MUST_CHECK enum err pack_record_check(struct slice packed, struct msg_record *out, size_t *out_raw_bytes);
/* Sets message_id, base_subject and references, which points into `threading`. ERR_CORRUPT. */
MUST_CHECK enum err pack_threading_parse(struct slice threading, struct msg_record *io_record);

/* --- reading --- */

/* How far to unpack. The sections lie in this order, so each value includes those above it: take the largest that
 * applies. */
enum pack_need {
    PACK_NEED_NUMBERS,  /* the fields of msg_record that are no slices; nothing is decoded */
    PACK_NEED_ENVELOPE, /* envelope, msg_record_envelope, msg_record_lacks */
    PACK_NEED_HEADERS,  /* headers */
    PACK_NEED_ALL,      /* body, bodystructure, parts, msg_part_at, msg_part_find */
};

/* The sections of out point into scratch, until the next call, or into `packed`. Those that were not asked for may
 * be empty, and damage to them may go unnoticed. A caller that finds that it needs more calls again. ERR_CORRUPT,
 * ERR_NOMEM: out then means nothing. */
MUST_CHECK enum err pack_record_unpack(struct slice packed, enum pack_need need, struct buf *scratch,
                                       struct msg_record *out);
/* Appends the record in the plain layout, for msg_record_decode and for replies. On ERR_CORRUPT, ERR_NOMEM or ERR_LIMIT
 * out is as it was. */
MUST_CHECK enum err pack_record_expand(struct slice packed, struct buf *scratch, struct buf *out);
