/* What the files of bodies share, from the bottom: chunks, pieces, then whole bodies (body.c, body_purge.c). */
#pragma once

#include "replication/log/body.h"

#define BODY_DEAD_ROW_BYTES 8 /* the time of death */

/* --- body_chunk.c --- */

/* Bytes [from, to) of a body's own chunks. ERR_NOTFOUND when they are not all there; what was appended stays. */
MUST_CHECK enum err body_range_read(struct kv_cursor *c, uint32_t replica, uint64_t index, uint16_t ordinal,
                                    uint64_t from, uint64_t to, struct buf *out);
/* Bytes of a body's own chunks, 0 = none. */
MUST_CHECK enum err body_chunk_bytes(struct kv_cursor *c, uint32_t replica, uint64_t index, uint16_t ordinal,
                                     uint64_t *out_bytes);
/* Deletes all chunks of one body, also when *rows_left ends before: they are an entry's at most, and no body may be
 * half there. */
MUST_CHECK enum err body_chunks_delete(struct kv_cursor *c, uint32_t replica, uint64_t index, uint16_t ordinal,
                                       size_t *rows_left, size_t *deleted);

/* --- body_piece.c --- */

bool body_piece_is_of(struct slice key, uint32_t replica, uint64_t staged);
MUST_CHECK enum err body_pieces_read(struct kv_cursor *c, uint32_t replica, uint64_t staged, uint64_t from, uint64_t to,
                                     struct buf *out);
MUST_CHECK enum err body_pieces_bytes(struct kv_cursor *c, uint32_t replica, uint64_t staged, uint64_t *out_bytes);
