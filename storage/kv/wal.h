/* Implements the write-ahead log (WAL) of a volume, which makes commits durable. A transaction is one record, and
 * costs one sequential write and one flush. LMDB's pages, which are scattered over its file, reach the disk later
 * (lmdb_checkpoint.c). After a crash, the records that follow the last checkpoint are replayed.
 *
 * The two files PATH-wal0 and PATH-wal1 are used alternately. At a checkpoint, the WAL continues at the start of the
 * other file (wal_switch), whose records the previous checkpoint has made obsolete. So no file is created, renamed
 * or deleted while the volume is open, and once the files have grown, a flush need not allocate blocks. A record has
 * this layout, with sizes in bytes and little-endian numbers:
 *
 *   magic(4) crc32c(4, of what follows) store(8) seq(8) kind(4) payload bytes(4), payload
 *   payload: changes, each kind(1) 0(1) key bytes(2) value bytes(4), key, value
 *
 * `seq` increases by one from record to record, across both files. `store` is the volume's random id, which
 * distinguishes its records from mail that looks like a record, and from another volume's records. A record of kind
 * VOID cancels the previous record, which LMDB could not commit, usually because the disk was full.
 *
 * Guarantees: A record is durable when wal_commit returns OK. Each record starts at a multiple of WAL_BLOCK_BYTES,
 * so a torn write never damages the previous record. Space for a VOID record is always reserved.
 *
 * Threads: Only the writer's thread may call these functions, and nothing is shared with readers. wal_commit,
 * wal_void and wal_replay block on the disk.
 *
 * Failures: After ERR_IO from a write, the outcome is unknown and the process must stop. A replay ignores a torn
 * last record, which was never acknowledged, and returns ERR_CORRUPT if an earlier record is damaged or missing. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/base/slice.h"

#define WAL_BLOCK_BYTES 4096
/* Maximum size of a WAL record, and so of one transaction's changes. Normal transactions have at most a few MiB. */
#define WAL_RECORD_BYTES_MAX ((size_t)1 << 30)

struct wal;

struct wal_config {
    const char *path; /* Path of the volume's LMDB file, to which "-wal0" and "-wal1" are appended. */
    uint64_t store;
};

/* Opens the two WAL files, and creates them if they are missing. The caller must sync the directory. Returns ERR_IO,
 * with the reason in `why`, if a file cannot be opened, and ERR_NOMEM if there is not enough memory. */
MUST_CHECK enum err wal_open(const struct wal_config *cfg, struct wal **out, struct buf *why);
void wal_close(struct wal *w);

/* --- the current transaction --- */

/* Begins a transaction. Discards the changes collected so far, except those that wal_defer has kept for the next
 * record. */
void wal_begin(struct wal *w);
/* Adds a put of `key` and `value` to the current transaction. Returns ERR_NOMEM if there is not enough memory, and
 * ERR_LIMIT if the record would be too large. The caller must then abort the transaction. */
MUST_CHECK enum err wal_put(struct wal *w, struct slice key, struct slice value);
/* Adds a delete of `key` to the current transaction. Fails like wal_put. */
MUST_CHECK enum err wal_del(struct wal *w, struct slice key);
/* Adds a put whose value the caller writes into the store later, and reserves `value_n` bytes for it in the record.
 * The caller then passes the value's address in the store to wal_later_at, and calls wal_fetch to copy the value
 * into the record before LMDB can move it. Fails like wal_put. */
MUST_CHECK enum err wal_put_later(struct wal *w, struct slice key, size_t value_n);
/* Records where the store keeps the value that wal_put_later announced. */
void wal_later_at(struct wal *w, const uint8_t *value);
/* Copies the value that wal_put_later announced from the store into the record. Does nothing if no value is pending. */
void wal_fetch(struct wal *w);
/* Returns true if the current transaction has no changes. Changes that wal_defer has kept from earlier transactions
 * do not count. */
bool wal_is_empty(const struct wal *w);
/* Returns the current transaction's changes as a payload, in the form that wal_replay passes on. The transaction
 * must have changes. The slice is valid until the next call that modifies them. */
struct slice wal_payload(struct wal *w);
/* Returns the number of changes in the current transaction. */
size_t wal_changes(const struct wal *w);

/* Ends the transaction without writing a record. Its changes are written at the start of the next record, and are
 * not durable until then. */
void wal_defer(struct wal *w);
/* Returns the size of the changes that wal_defer has kept for the next record. The result is valid only after
 * wal_begin. */
size_t wal_deferred_bytes(const struct wal *w);

/* Writes the changes that wal_defer has kept and the current transaction's changes as one record, and blocks until
 * it is flushed. Returns ERR_FULL or ERR_NOMEM if space or memory is short; no valid record was written then.
 * Returns ERR_IO if the write or flush failed; the outcome is then unknown, and the process must stop. */
MUST_CHECK enum err wal_commit(struct wal *w);
/* Cancels the last committed record by writing and flushing a VOID record, which needs no new disk blocks. If the
 * cancelled record included changes kept by wal_defer, those changes are written again with the next record. If this
 * call fails, the process must stop. */
MUST_CHECK enum err wal_void(struct wal *w);

/* Returns the sequence number of the last record, or 0 if there has been none. */
uint64_t wal_seq(const struct wal *w);
/* Returns the number of bytes written to the current file since the WAL switched to it. */
uint64_t wal_bytes(const struct wal *w);
bool wal_other_file_is_larger(const struct wal *w);
/* Makes the next record go to the start of the other of the two WAL files. Call it only when a checkpoint contains
 * all records of that other file. */
void wal_switch(struct wal *w);

/* --- recovery --- */

/* Calls `apply` with the payload of each record whose sequence number is above `after`, in order, skipping cancelled
 * records. New records continue the numbering. Before the next wal_commit, the caller must take a checkpoint that
 * contains the replayed changes. Returns ERR_CORRUPT if a record is damaged or missing although a later record
 * exists, ERR_IO if a read fails, ERR_NOMEM if there is not enough memory, or the error of `apply`. */
MUST_CHECK enum err wal_replay(struct wal *w, uint64_t after, enum err (*apply)(void *ctx, struct slice payload),
                               void *ctx);

/* One put or delete, decoded from the payload of a WAL record. */
struct wal_change {
    bool del;
    struct slice key;
    struct slice value;
};

/* Decodes the first change in *io_payload into `out`, and advances *io_payload past it. Returns ERR_NOTFOUND if the
 * payload is empty, and ERR_CORRUPT if the change is malformed. */
MUST_CHECK enum err wal_change_next(struct slice *io_payload, struct wal_change *out);
