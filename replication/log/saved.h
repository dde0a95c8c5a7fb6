/* Reads applied entries from a replica's log, and encodes and decodes them as bytes. Incremental backups
 * (storage/backup) save entries in this form, and a restore reads them (replication/offline/restore.h). An entry is
 * encoded as follows, with sizes in bytes and little-endian numbers:
 *
 *   index(8) term(8) type(1) 0(3) data bytes(4) body bytes(4), data, body
 *
 * Guarantees: Decoding checks the type, sizes, index and term. The encoding has no checksum, so whoever stores it
 * must add one.
 *
 * Threads: The functions have no state. Those with a transaction run on that transaction's thread.
 *
 * Failures: Malformed bytes and damaged rows yield ERR_CORRUPT. Errors of the store are passed on. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/kv.h"
#include "replication/log/entry.h"

#define SAVED_ENTRY_HEAD_BYTES 28
#define SAVED_ENTRY_BYTES_MAX (SAVED_ENTRY_HEAD_BYTES + REPL_ENTRY_BYTES_MAX)

/* Appends the encoding of entry `e` to `out`. Returns ERR_LIMIT if the buffer is full, and ERR_NOMEM if there is not
 * enough memory. */
MUST_CHECK enum err saved_entry_put(struct buf *out, const struct repl_entry *e);
/* Decodes the first entry in *rest, and advances *rest past it. The slices in `out` point into the input. Returns
 * ERR_NOTFOUND if *rest does not contain a complete entry yet, and ERR_CORRUPT if the entry's header is invalid. On
 * failure, *rest is unchanged. */
MUST_CHECK enum err saved_entry_get(struct slice *rest, struct repl_entry *out);

/* The range of entries in a replica's log that are committed and applied. */
struct saved_span {
    uint64_t first; /* Index of the oldest entry, or last + 1 if the range is empty. */
    uint64_t last;  /* Index of the last applied entry. */
    uint64_t last_term;
};
/* Reads the range of applied entries in a replica's log. `prefix` comes from volume_state_prefix. Returns
 * ERR_CORRUPT if the meta row or the last applied entry is missing or damaged. */
MUST_CHECK enum err saved_span_get(struct kv_txn *t, const uint8_t prefix[5], struct saved_span *out);
/* Sets *out_term to the term of entry `index`. Returns ERR_NOTFOUND if the entry is not applied yet, or if its term
 * is no longer known because the log was trimmed. */
MUST_CHECK enum err saved_term_get(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint64_t *out_term);
/* Reads entry `index` without its mail body. out->data points into `scratch`. The caller chooses `index` as for
 * saved_entry_read, and the errors are the same. */
MUST_CHECK enum err saved_entry_peek(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, struct log_entry *out,
                                     struct buf *scratch);
/* Appends the encoding of entry `index`, with its mail body, to `out`. The caller must choose `index` within the
 * range from saved_span_get. Returns ERR_NOTFOUND if the log does not have the entry. */
MUST_CHECK enum err saved_entry_read(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, struct buf *out);
