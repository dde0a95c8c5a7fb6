/* Implements proto/base/kv.h on LMDB 0.9. This is the store of a node's volume. It uses one environment and one
 * unnamed database, with MDB_NOTLS and without MDB_WRITEMAP or MDB_DUPSORT. Opening the store creates a large sparse
 * map and clears stale reader slots. A process may open a file only once.
 *
 * Guarantees: Commits are atomic. Except with kv_commit_deferred, a commit is durable when it returns OK, normally
 * after one flush of the write-ahead log (WAL, wal.h). LMDB's pages are flushed later, at checkpoints
 * (checkpoint.h). After a crash, opening the store replays the WAL.
 *
 * Threads: Any thread may begin and end read transactions, which are pooled. Beyond `readers_max` concurrent
 * readers, kv_begin returns ERR_OVERLOAD. There is one write transaction at a time, and it stays on its thread.
 * Cursors must be closed before their transaction ends. The store takes checkpoints on a thread of its own.
 *
 * Failures: ENOSPC and MDB_MAP_FULL are reported as ERR_FULL; nothing has changed, and the caller must abort the
 * transaction. Damage that a read or a change finds is reported as ERR_CORRUPT. A failed flush, EIO, a fatal error
 * of the environment, or a memory fault in LMDB aborts the process (ARCHITECTURE, section 8). */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/kv.h"

struct kv_lmdb_config {
    /* Path of the LMDB file. The lock file, the write-ahead log and the checkpoint file are stored next to it
     * (storage/kv/README.md). */
    const char *path;
    uint64_t map_bytes;      /* Maximum size of the store. 0 means the current size of the file system. */
    uint32_t readers_max;    /* Maximum number of concurrent read transactions. 0 selects 512. */
    uint32_t flush_delay_ms; /* Delay added to each flush, for benchmarks only. Normally 0. */
    /* A checkpoint is taken after this many bytes of write-ahead log. 0 selects 64 MiB, or less on a small disk. */
    uint64_t checkpoint_bytes;
    uint64_t checkpoint_ms; /* The longest interval between checkpoints. 0 selects 30 s. */
    /* For tests: the committing thread takes the checkpoints itself, and `checkpoint_ms` is ignored. */
    bool checkpoint_inline;
};

/* Opens or creates the store, and replays the write-ahead log (WAL) from the last checkpoint, which may mean a few
 * hundred MiB. Returns ERR_LOCKED if another process has the file open. Returns ERR_CORRUPT if the file is not an
 * LMDB file, or if its WAL or checkpoint is damaged, missing or from another volume. Returns ERR_FULL if there is
 * too little disk space, and ERR_IO on other I/O errors. The reason is written to `why`. */
MUST_CHECK enum err kv_lmdb_open(const struct kv_lmdb_config *cfg, struct kv **out, struct buf *why);
/* Resets the LMDB file at `path` to its last checkpoint if it was not closed cleanly, so that kv_pages_verify finds
 * a consistent tree. Nothing is lost, because the next kv_lmdb_open replays the write-ahead log. Does nothing if the
 * LMDB file and its checkpoint file do not belong together. Returns ERR_LOCKED if another process has the file open,
 * and ERR_IO on an I/O error. */
MUST_CHECK enum err kv_lmdb_settle(const char *path, struct buf *why);
/* Logs the event kv.damaged, which names the remedy, and aborts the process. Call it for damage that makes the
 * volume unusable. The store calls it itself when LMDB fails an assertion or faults, and when a read of the map
 * faults. */
__attribute__((noreturn, cold)) void kv_lmdb_stop_damaged(void);
