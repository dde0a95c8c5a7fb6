/* The octets of an email, however they are stored: plain, as one blob (proto/pack/blob.h), or staged, in pieces that
 * are each plain or a blob.
 *
 * Reading octets calls a codec, so apply must not do it. Any thread may: each gets a decoder of its own, some 400 KiB,
 * with its first blob, and keeps it until it ends. After an error `out` is as it was.
 *
 * Callers pass only bodies that the state names. So bytes that are missing are reported for repair (repl_body_report).
 */
#pragma once

#include "proto/pack/packed_reply.h"
#include "storage/mailbox/row.h"

/* Appends octets [offset, offset + bytes), which lie within the mail. Only the frames that hold them are decoded, and a
 * frame that is read in several steps only once. ERR_CORRUPT: they are missing or damaged. ERR_COLD: some are archived
 * (storage/archive/archive_read.h). */
MUST_CHECK enum err content_read(const struct store *s, const struct email_row *email, uint64_t offset, size_t bytes,
                                 struct buf *out);
/* Reads like content_read into the attachment of a reply. Where that saves bytes, it appends the stored frames instead
 * of their octets, and records them in `packed`. If `packed` is NULL, it appends only octets. */
MUST_CHECK enum err content_read_packed(const struct store *s, const struct email_row *email, uint32_t offset,
                                        uint32_t bytes, struct packed_reply *packed, struct buf *out);
/* Reads like content_read, but as if the email had no delivery fields. The range lies within `body_bytes`. */
MUST_CHECK enum err content_shared_read(const struct store *s, const struct email_row *email, uint64_t offset,
                                        size_t bytes, struct buf *out);
/* The same for a body. ERR_NOTFOUND: they are missing. ERR_CORRUPT: they are damaged. */
MUST_CHECK enum err content_body_read(const struct store *s, struct body_ref body, uint64_t offset, size_t bytes,
                                      struct buf *out);
/* How many octets the store has of a body, by its rows and its blob's head. ERR_CORRUPT. */
MUST_CHECK enum err content_body_bytes(const struct store *s, struct body_ref body, uint64_t *out_bytes);

/* Whether all rows of a body are there, by their keys and sizes. ERR_CORRUPT. */
MUST_CHECK enum err content_body_check(const struct store *s, struct body_ref body);
/* Whether (index, ordinal) is this body, or one of its pieces. ERR_CORRUPT. */
MUST_CHECK enum err content_body_has(const struct store *s, struct body_ref body, uint64_t index, uint16_t ordinal,
                                     bool *out);

/* --- for passing a body on to another shard as it is stored; nothing is decoded --- */

/* Appends the body as the attachment of a request, which is a blob if `body.blob` says so. *out_attached is false when
 * the body has to be staged: it is large, or has pieces that are blobs. ERR_CORRUPT. */
MUST_CHECK enum err content_attachment(const struct store *s, struct body_ref body, struct buf *out,
                                       bool *out_attached);
/* Appends the chunk that stages the body from `offset` on, which is 0 or where the chunk before ended. *out_raw_bytes
 * is OpStageChunk.raw_bytes: the octets of a blob, or 0 for a plain chunk. ERR_CORRUPT. */
MUST_CHECK enum err content_chunk(const struct store *s, struct body_ref body, uint64_t offset, struct buf *out,
                                  uint32_t *out_raw_bytes);
