/* Declares the state and functions that the files of the LMDB store (kv_lmdb.h) share: keys and cursors (kv_lmdb.c),
 * transactions (lmdb_txn.c), opening and closing (lmdb_open.c), free space (lmdb_space.c, lmdb_free_list.c),
 * durability (lmdb_checkpoint.c) and damage (lmdb_verify.c, lmdb_error.c).
 *
 * Guarantees: A commit is durable once its record is in the write-ahead log (WAL, wal.h). LMDB commits the same
 * changes without a flush, alone or together with later commits. Until then a commit is called hidden (hidden.h),
 * and afterwards published. From time to time a published snapshot becomes a checkpoint (checkpoint.h).
 *
 * Threads: Any thread may read, and one thread at a time writes. To begin a checkpoint, the writer's thread opens a
 * read transaction on the snapshot and switches the WAL to its other file. The checkpoint thread then flushes the
 * volume's file, writes the checkpoint, and ends the read transaction of the previous checkpoint.
 *
 * Failures: A commit that fails for lack of space or memory changes nothing. The process aborts if a flush fails, if
 * a checkpoint cannot be written, or if hidden commits cannot be published. The next start recovers from the
 * checkpoint and the WAL. */
#pragma once

#include <lmdb.h>
#include <pthread.h>

#include "proto/base/kv.h"
#include "storage/kv/checkpoint.h"
#include "storage/kv/hidden.h"
#include "storage/kv/kv_lmdb.h"
#include "storage/kv/lmdb_page.h"
#include "storage/kv/page_tables.h"
#include "storage/kv/wal.h"
#include "storage/kv/written_pages.h"

struct lmdb_txn {
    struct kv_txn base;
    MDB_txn *txn;
    bool write;
    bool busy;       /* True while the write transaction is between begin and commit or abort. */
    enum err failed; /* First error of a write transaction. LMDB refuses all operations after it. */
    uint32_t cursors_open;
    struct lmdb_txn *next; /* Next transaction in the pool of idle read transactions. */
};

enum checkpoint_phase {
    CHECKPOINT_NONE,    /* No checkpoint is in progress, so the writer may begin one. */
    CHECKPOINT_WAITING, /* The checkpoint thread must write the checkpoint `next`, or is writing it. */
    CHECKPOINT_CLOSING, /* The checkpoint thread must exit. */
};

struct lmdb_checkpointer {
    struct checkpoint_file file;
    struct checkpoint last;
    struct checkpoint next;
    MDB_txn *pin;                 /* Read transaction that keeps LMDB from reusing the pages of checkpoint `last`. */
    MDB_txn *pin_next;            /* Read transaction that keeps LMDB from reusing the pages of checkpoint `next`. */
    uint64_t began_ms;            /* Monotonic time at which the WAL switched to its current file. */
    uint64_t changed_pages;       /* Number of pages written or freed since the latest checkpoint began. */
    struct written_pages written; /* The pages written since the latest checkpoint began. */
    /* The pages that must be written to disk for checkpoint `next`. */
    struct written_pages written_before_next;
    /* Size of the WAL's current file at which a checkpoint is due. */
    uint64_t bytes_max;
    uint64_t interval_ms;
    bool inline_only; /* If true, there is no checkpoint thread, and the writer takes the checkpoints. */
    pthread_t thread;
    /* Protects `phase`. During CHECKPOINT_WAITING, the checkpoint thread owns the members `next`, `pin_next` and
     * `written_before_next`. */
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    enum checkpoint_phase phase;
};

/* Identifies a page that an LMDB write transaction has copied to the heap. */
struct lmdb_copy {
    uint64_t txn;
    uint64_t page;
};

struct lmdb_kv {
    struct kv base;
    MDB_env *env;
    MDB_dbi dbi;
    struct lmdb_map map;
    struct page_tables page_tables;
    int lock_fd;       /* Descriptor of the volume's file, on which the flock is held. */
    bool follows_disk; /* True if the store's size limit is the size of the file system. */
    uint32_t flush_delay_ms;
    uint64_t room_end; /* Atomic. Disk blocks are allocated for the volume's file up to this offset. */
    pthread_mutex_t pool_mutex;
    struct lmdb_txn *pool; /* Idle read transactions, reset for reuse. Protected by `pool_mutex`. */
    struct lmdb_txn writer;
    /* Atomic. The thread that wrote last. Only this thread may commit the LMDB write transaction that earlier
     * commits of the store have left open (hidden.h). */
    pthread_t writer_thread;
    /* Atomic. Number of the store's last commit, which LMDB itself may not have committed yet. */
    uint64_t last_commit;
    /* Atomic. Number of the last of the store's commits that LMDB itself has committed too. */
    uint64_t published;
    uint64_t newest_txn; /* Atomic. Id of the last LMDB transaction whose commit has begun. */
    /* Atomic. Number of pages in use, including those of the store's commits that LMDB itself has not committed yet
     * (hidden.h). It is 0 if there are no such commits. */
    uint64_t hidden_used_pages;
    /* True if the last attempt to postpone LMDB's own commit (hidden.h) failed, because disk space could not be
     * reserved for that commit. */
    bool is_short_of_space;
    /* The sibling leaf that LMDB has already copied in this transaction. Consecutive deletes rebalance with the same
     * sibling, and need not seek and verify it again. */
    struct lmdb_copy copied_sibling;
    struct hidden hidden;
    struct wal *wal;
    struct lmdb_checkpointer checkpointer;
};

static inline struct lmdb_kv *lmdb_kv_of(struct kv *kv)
{
    return (struct lmdb_kv *)(void *)kv;
}
static inline struct lmdb_txn *lmdb_txn_of(struct kv_txn *t)
{
    return (struct lmdb_txn *)(void *)t;
}

/* --- lmdb_error.c --- */

#define LMDB_REMEDY                                                                                                    \
    "in a cluster, empty the data directory and let the node rejoin with `pillarbox ctl node add --replace`; "         \
    "restore a single server from a backup (docs/operating/damage.md)"

/* Logs the event kv.fatal and aborts the process, because a commit that cannot be made durable must not be
 * acknowledged. `what` names the failed operation. The next start recovers from the disk. */
__attribute__((noreturn, cold)) void lmdb_fatal(const char *what, const char *reason, int code);
/* Aborts the process like lmdb_fatal, and logs error `e` with the place where it originated. */
__attribute__((noreturn, cold)) void lmdb_fatal_error(const char *what, enum err e, int code);
/* Aborts the process because operation `what` failed with `e`. Logs kv.damaged for ERR_CORRUPT, and kv.fatal for any
 * other error. */
__attribute__((noreturn, cold)) void lmdb_stop(const char *what, enum err e);
/* Converts LMDB's return code `rc` from operation `what` to an enum err. Aborts the process if the store cannot
 * continue after that code. */
MUST_CHECK enum err lmdb_error(const char *what, int rc);

/* Starts to treat a memory fault in the store's map, or a failed LMDB assertion, as damage: the process logs
 * kv.damaged and aborts. lmdb_unwatch stops watching the map. */
void lmdb_watch(struct lmdb_kv *kv);
void lmdb_unwatch(const struct lmdb_kv *kv);

/* True while this thread is inside LMDB_CALL, which wraps the LMDB calls that follow references in pages. Any memory
 * fault during such a call is treated as damage to the store. */
extern __thread volatile bool lmdb_in_call;
#define LMDB_CALL(call) (lmdb_in_call = true, lmdb_call_end(call))
static inline int lmdb_call_end(int rc)
{
    lmdb_in_call = false;
    return rc;
}

/* --- lmdb_verify.c: an int result is an LMDB return code, and MDB_CORRUPTED means damage --- */

/* Verifies that `value` ends within its leaf or its overflow pages. Returns MDB_CORRUPTED if it does not. */
MUST_CHECK int lmdb_value_verify(const struct lmdb_map *map, const MDB_val *value);
/* Calls mdb_cursor_get, and returns MDB_CORRUPTED if the row's key or value has an impossible size. */
MUST_CHECK int lmdb_cursor_get(const struct lmdb_map *map, MDB_cursor *cursor, MDB_val *key, MDB_val *value,
                               MDB_cursor_op op);
/* Verifies the pages that LMDB will copy or free when `key` is written. `cursor` must be at the key or next to its
 * position, and may be moved by one row. Returns MDB_CORRUPTED if a page is damaged. */
MUST_CHECK int lmdb_put_verify(const struct lmdb_map *map, MDB_cursor *cursor, struct slice key);
/* Verifies the pages that LMDB will copy or free when the row at `cursor` is deleted. `value` is that row's value.
 * Returns MDB_CORRUPTED if a page is damaged. */
MUST_CHECK int lmdb_del_verify(struct lmdb_kv *kv, MDB_cursor *cursor, const MDB_val *value);
/* Returns true if the pages at both ends of the free list are intact. Call it before committing `txn`, because the
 * commit changes those pages. */
MUST_CHECK bool lmdb_free_list_is_sound(const struct lmdb_map *map, MDB_txn *txn);

/* --- lmdb_txn.c --- */

enum err lmdb_begin(struct kv *base, bool write, struct kv_txn **out);
enum err lmdb_begin_since(struct kv *base, uint64_t commit, struct kv_txn **out);
enum err lmdb_commit(struct kv_txn *base);
enum err lmdb_commit_durable(struct kv_txn *base);
enum err lmdb_commit_deferred(struct kv_txn *base);
enum err lmdb_commit_checkpoint(struct kv_txn *base);
void lmdb_abort(struct kv_txn *base);
void lmdb_publish(struct kv *base);
uint64_t lmdb_last_commit(struct kv *base);
/* Returns the number of pages in use after the store's last commit, even if LMDB itself has not committed it yet.
 * Returns UINT64_MAX if no read transaction can be begun, for example because all reader slots are taken. */
uint64_t lmdb_used_pages(struct lmdb_kv *kv);
/* Writes the commits made with kv_commit_deferred to the WAL, and flushes them. If the disk is full, they stay
 * unflushed. Call it between write transactions. */
void lmdb_flush_deferred(struct lmdb_kv *kv);
/* Sleeps for `ms` milliseconds, to simulate a slow flush. */
void lmdb_delay(uint32_t ms);
/* Commits `txn` in LMDB, without a flush. Returns ERR_FULL or ERR_NOMEM if space or memory is short; the transaction
 * is then aborted. Aborts the process if the free list is damaged. */
MUST_CHECK enum err lmdb_pages_commit(struct lmdb_kv *kv, MDB_txn *txn);
/* Applies the changes in `payload` to the LMDB transaction `txn`. `payload` is the concatenated payloads of one or
 * more WAL records. */
MUST_CHECK enum err lmdb_carry_out(struct lmdb_kv *kv, MDB_txn *txn, struct slice payload);

/* --- lmdb_free_list.c: the writer's thread --- */

/* Pages that a commit has freed, but that have not been added to LMDB's free list yet. The array `pages` has `n`
 * elements. Its first `passed` elements have been handed to later transactions, whose commits add them to the free
 * list. */
struct lmdb_freed {
    uint64_t *pages;
    size_t n;
    size_t passed;
};

/* If adding all the pages that `txn` has freed to LMDB's free list in one commit could take long, moves the list of
 * those pages from `txn` to `out`. Otherwise leaves `out` empty. Call it just before `txn` is committed. */
void lmdb_freed_withhold(MDB_txn *txn, struct lmdb_freed *out);
/* Hands the next batch of pages in `freed` to the new transaction `txn`, whose commit adds them to the free list as
 * one row. */
void lmdb_freed_pass_row(struct lmdb_freed *freed, MDB_txn *txn);
void lmdb_freed_fini(struct lmdb_freed *freed);
/* Calls mdb_cursor_put, but limits how much of the free list LMDB searches for adjacent pages. */
MUST_CHECK int lmdb_cursor_put(const struct lmdb_map *map, MDB_cursor *cursor, MDB_val *key, MDB_val *value,
                               unsigned flags);

/* --- lmdb_space.c: any thread --- */

/* Returns the size of the memory map for file `fd`. This is `wanted`, or, if `wanted` is 0, a size that allows for
 * the file system to be enlarged. The result is smaller if the file cannot be that large. */
uint64_t lmdb_map_bytes(int fd, uint64_t wanted);
/* Reserves disk blocks for the pages of `txn`. The reservation is large enough for the transaction's changes to be
 * applied a second time. Returns false if the map or the disk has too little space. */
MUST_CHECK bool lmdb_space_for(struct lmdb_kv *kv, const struct lmdb_write_txn *txn);
/* Sets out->file_bytes to the file's size and out->map_bytes to its size limit. If the disk or a quota does not let
 * the file grow, the limit is the current size. */
void lmdb_space_stat(struct lmdb_kv *kv, struct kv_stat *out);

/* --- lmdb_open.c --- */

extern const struct kv_ops lmdb_ops; /* Defined in kv_lmdb.c. */
void lmdb_close(struct kv *base);

/* --- lmdb_checkpoint.c: called on the writer's thread, or while the store is opened --- */

/* Syncs the directory that contains `path`, so that newly created files survive a power failure. Returns ERR_IO if
 * the sync fails, and ERR_NOMEM if there is not enough memory. */
MUST_CHECK enum err lmdb_sync_parent(const char *path);
/* Resets the volume's file to its last checkpoint. Call it before LMDB opens the file. Sets *out_known to false if
 * the store has no checkpoint to return to, for example because it is new. On failure, the reason is written to
 * `why`. */
MUST_CHECK enum err lmdb_checkpoint_restore(struct lmdb_kv *kv, const char *path, bool *out_known, struct buf *why);
/* Replays the WAL records that follow the last checkpoint, takes a checkpoint of the result, and starts the
 * checkpoint thread. Call it after LMDB has opened the file. `known` is the value that lmdb_checkpoint_restore
 * stored in *out_known. */
MUST_CHECK enum err lmdb_checkpoint_start(struct lmdb_kv *kv, const struct kv_lmdb_config *cfg, bool known,
                                          struct buf *why);
/* Records the pages that `txn` changed, so that the next checkpoint writes them. Call it just before LMDB commits
 * `txn`. */
void lmdb_checkpoint_add_pages(struct lmdb_kv *kv, const struct lmdb_write_txn *txn);
/* Returns true if the WAL's size or the time since the last checkpoint calls for a new checkpoint. */
bool lmdb_checkpoint_due(struct lmdb_kv *kv);
/* Begins a checkpoint if one is due. Call it after each LMDB commit. It waits for the previous checkpoint only if
 * the WAL has grown to four times its size limit. */
void lmdb_checkpoint_tick(struct lmdb_kv *kv);
/* Takes a checkpoint and waits for it, after a transaction has failed for lack of space. That frees space in two ways:
 * the WAL restarts in its other file, whose blocks are already allocated, and LMDB can reuse the pages freed since the
 * last checkpoint. */
void lmdb_checkpoint_for_space(struct lmdb_kv *kv);
/* Takes a checkpoint of the last LMDB commit on the calling thread, and blocks until it is on disk. */
void lmdb_checkpoint_now(struct lmdb_kv *kv);
/* Takes a final checkpoint, so that the next start has nothing to replay. Then joins the checkpoint thread, and
 * closes the WAL and the checkpoint file. */
void lmdb_checkpoint_stop(struct lmdb_kv *kv);
