/* kv on LMDB 0.9: one environment, one unnamed database, MDB_NOTLS, no WRITEMAP, no DUPSORT. A commit is one flush of a
 * write-ahead log (wal.h). The pages are flushed at checkpoints (checkpoint.h), by a thread of the store. Opening sets
 * a big sparse map and clears stale readers. A process opens a file once.
 *
 * Threads: any may begin and end read transactions (they are pooled, renewed rather than reopened; at most readers_max
 * at a time: ERR_OVERLOAD); a write transaction stays on its thread. Cursors are closed before their transaction ends.
 *
 * A failed fsync, EIO or a fatal environment aborts the process (ARCHITECTURE, section 8); ENOSPC and MDB_MAP_FULL are
 * ERR_FULL. flush_delay_ms (benchmarks only) sleeps N ms in each flush: one in a commit. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/kv.h"

struct kv_lmdb_config {
    const char *path;        /* file; the lock file, write-ahead log and checkpoint lie beside it (storage/kv/README) */
    uint64_t map_bytes;      /* the store's bound; 0: the size of the file system, as it is at the time */
    uint32_t readers_max;    /* default 512 */
    uint32_t flush_delay_ms; /* 0 */
    uint64_t checkpoint_bytes; /* bytes of log after which a checkpoint is made; default 64 MiB, less on small disks */
    uint64_t checkpoint_ms;    /* The longest interval between checkpoints. 0 selects 30 s. */
    bool checkpoint_inline;    /* tests: made by the committing thread, by bytes only */
};

/* Carries out the write-ahead log behind the last checkpoint, which may be some 100 MiB. ERR_IO, ERR_LOCKED (another
 * process has it open: held by flock on the path), ERR_CORRUPT (not an LMDB file; its log or checkpoint is damaged,
 * missing or of another volume), ERR_FULL, with the reason in why. */
MUST_CHECK enum err kv_lmdb_open(const struct kv_lmdb_config *cfg, struct kv **out, struct buf *why);
/* Puts a volume that was not closed back to its last checkpoint, so that kv_pages_verify finds a whole tree. Opening
 * the volume later carries out its log. Files that do not belong together are left alone. ERR_IO, ERR_LOCKED. */
MUST_CHECK enum err kv_lmdb_settle(const char *path, struct buf *why);
/* Ends the process with the log line kv.damaged, which names the remedy. For damage that the volume cannot go on with.
 * The store does the same by itself when LMDB fails an assertion or faults, and when a read of its map faults. */
__attribute__((noreturn, cold)) void kv_lmdb_stop_damaged(void);
