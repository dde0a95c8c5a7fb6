/* Declares what the files that implement body.h share. body_chunk.c handles the rows (chunks) in which a mail body
 * is stored, body_piece.c handles large bodies that arrive in several pieces, and body.c and body_purge.c use both
 * for whole bodies.
 *
 * Guarantees: A body's chunks are always deleted together, in one transaction.
 *
 * Threads: The functions have no state. They move the caller's cursor, on the thread of its transaction.
 *
 * Failures: A read returns ERR_NOTFOUND if bytes are missing, and ERR_CORRUPT if a row is damaged. It may have
 * appended part of the data by then, which the caller must discard. */
#pragma once

#include "replication/log/body.h"

/* Size of the 'Q' row that marks a mail body as unreferenced. The row holds the time at which the body was marked. */
#define BODY_DEAD_ROW_BYTES 8

/* --- body_chunk.c --- */

/* Appends bytes [from, to) of the chunks stored under (index, ordinal) to `out`. If the mail body was uploaded in
 * pieces, those pieces are not read. Returns ERR_NOTFOUND if some of the bytes are missing; what was already
 * appended stays in `out`. */
MUST_CHECK enum err body_range_read(struct kv_cursor *c, uint32_t replica, uint64_t index, uint16_t ordinal,
                                    uint64_t from, uint64_t to, struct buf *out);
/* Sets *out_bytes to the size of the data in the chunks stored under (index, ordinal), or to 0 if there are no such
 * chunks. */
MUST_CHECK enum err body_chunk_bytes(struct kv_cursor *c, uint32_t replica, uint64_t index, uint16_t ordinal,
                                     uint64_t *out_bytes);
/* Deletes all chunks of the mail body (index, ordinal), subtracting their number from *rows_left and adding it to
 * *deleted. It continues even after *rows_left reaches 0, because no body may be left half deleted. It exceeds the
 * limit by at most the chunks of one log entry. */
MUST_CHECK enum err body_chunks_delete(struct kv_cursor *c, uint32_t replica, uint64_t index, uint16_t ordinal,
                                       size_t *rows_left, size_t *deleted);

/* --- body_piece.c --- */

/* Returns true if `key` is the key of a row that describes a piece of the large mail body that log entry `staged`
 * reserved. */
bool body_piece_is_of(struct slice key, uint32_t replica, uint64_t staged);
/* Appends bytes [from, to) of the large mail body that log entry `staged` reserved to `out`, reading them from the
 * body's pieces. Returns ERR_NOTFOUND if some of the bytes are missing, and ERR_UNSUPPORTED if some are in a
 * compressed piece. */
MUST_CHECK enum err body_pieces_read(struct kv_cursor *c, uint32_t replica, uint64_t staged, uint64_t from, uint64_t to,
                                     struct buf *out);
/* Sets *out_bytes to the total size of the pieces of the large mail body that log entry `staged` reserved. Leaves
 * *out_bytes unchanged if the body has no pieces. */
MUST_CHECK enum err body_pieces_bytes(struct kv_cursor *c, uint32_t replica, uint64_t staged, uint64_t *out_bytes);
