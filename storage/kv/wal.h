/* The write-ahead log of a volume, which makes commits durable. A transaction is one record: one sequential write and
 * one flush. LMDB's pages, scattered over its file, reach the disk later (lmdb_checkpoint.c). After a crash the records
 * behind the last checkpoint are carried out again.
 *
 * Two files beside the volume, PATH-wal0 and PATH-wal1, are written in turn. At a checkpoint the log continues at the
 * start of the other file (wal_switch), whose records the checkpoint before has made superfluous. So no file is
 * created, renamed or deleted while the volume is open, and after the first round a flush need not record new blocks in
 * the file system. A record starts at a multiple of WAL_BLOCK_BYTES, so that a torn write never touches the one before:
 *
 *   magic(4) crc32c(4, of what follows) store(8) seq(8) kind(4) payload bytes(4), payload
 *   payload: changes, each kind(1) 0(1) key bytes(2) value bytes(4), key, value
 *
 * all little-endian. seq ascends by one from record to record over both files. `store` is a random number of the
 * volume. It tells records from mail that looks like one, and from another volume's records. A record of the kind VOID
 * takes back the one before it, which LMDB could not commit because the disk was full.
 *
 * One thread. Nothing here is shared with readers. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/base/slice.h"

#define WAL_BLOCK_BYTES 4096
/* A transaction's changes; a turn's are a few MiB. */
#define WAL_RECORD_BYTES_MAX ((size_t)1 << 30)

struct wal;

struct wal_config {
    const char *path; /* of the volume */
    uint64_t store;
};

/* Makes the files when missing. ERR_IO, ERR_NOMEM with the reason in why. The caller syncs the folder. */
MUST_CHECK enum err wal_open(const struct wal_config *cfg, struct wal **out, struct buf *why);
void wal_close(struct wal *w);

/* --- the current transaction --- */

/* Forgets what was gathered, but for deferred changes that no record has. */
void wal_begin(struct wal *w);
/* ERR_NOMEM, ERR_LIMIT: the transaction must be aborted. */
MUST_CHECK enum err wal_put(struct wal *w, struct slice key, struct slice value);
MUST_CHECK enum err wal_del(struct wal *w, struct slice key);
/* For a value that the caller writes into the store later. wal_put_later makes room for it, wal_later_at says where the
 * store has it, and wal_fetch copies it from there. That must happen before LMDB can move the value. */
MUST_CHECK enum err wal_put_later(struct wal *w, struct slice key, size_t value_n);
void wal_later_at(struct wal *w, const uint8_t *value);
void wal_fetch(struct wal *w);
bool wal_is_empty(const struct wal *w);
/* The payload that a replay would give, and its number of changes. Only when there are changes; valid until the next
 * call that changes them. */
struct slice wal_payload(struct wal *w);
size_t wal_changes(const struct wal *w);

/* Ends the transaction without a record: its changes will be at the start of the next one. */
void wal_defer(struct wal *w);
/* Of the changes that wait so. After wal_begin. */
size_t wal_deferred_bytes(const struct wal *w);

/* Writes the changes as a record and flushes it; blocks. ERR_FULL, ERR_NOMEM: no valid record was written. ERR_IO: the
 * outcome is unknown, and the process must stop. */
MUST_CHECK enum err wal_commit(struct wal *w);
/* Takes back the record that was committed last; its deferred changes wait again. Needs no new blocks. After an
 * error the process must stop. */
MUST_CHECK enum err wal_void(struct wal *w);

/* The number of the last record; 0: there is none. */
uint64_t wal_seq(const struct wal *w);
/* Bytes written to the current file. */
uint64_t wal_bytes(const struct wal *w);
bool wal_other_file_is_larger(const struct wal *w);
/* The next record goes to the start of the other file. Only when everything in that file is in a checkpoint. */
void wal_switch(struct wal *w);

/* --- after a start --- */

/* Calls apply with the payload of each record behind `after`, in order, without those that were taken back. New records
 * continue the numbers. ERR_CORRUPT: a record is damaged or missing although a later one exists. ERR_IO, ERR_NOMEM;
 * errors of apply. Before the next wal_commit the caller must make a checkpoint that has these changes. */
MUST_CHECK enum err wal_replay(struct wal *w, uint64_t after, enum err (*apply)(void *ctx, struct slice payload),
                               void *ctx);

/* One change of a payload. */
struct wal_change {
    bool del;
    struct slice key;
    struct slice value;
};

/* Takes the next one from the front of io_payload. ERR_NOTFOUND: no more. ERR_CORRUPT. */
MUST_CHECK enum err wal_change_next(struct slice *io_payload, struct wal_change *out);
