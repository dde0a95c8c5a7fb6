/* Returns a replica's log entries, with their bodies, to an incremental backup. */
#pragma once

#include "replication/log/saved.h"
#include "storage/method/read.h"

struct log_position {
    uint64_t index;
    uint32_t offset; /* The number of bytes of that entry that the receiver has already. */
};

/* Checks that a backup can continue at this index. ERR_NOTFOUND: the index is outside the span. ERR_STALE: the entry
 * before it does not have term_before. ERR_INVAL: no log has such an index. */
MUST_CHECK enum err log_entries_check(struct read_context *rc, const struct saved_span *span, uint64_t index,
                                      uint64_t term_before);
/* Fills the attachment with the span's entries from *io_position on, and moves that to where the next reply begins.
 * The entries of a span are committed, so they are the same on every replica. Fails as log_entries_check does. */
MUST_CHECK enum err log_entries_attach(struct read_context *rc, const struct saved_span *span, uint64_t term_before,
                                       struct log_position *io_position, struct buf *attach);
