/* Shared by the files of the store on LMDB: keys and cursors (kv_lmdb.c), transactions (lmdb_txn.c), opening and
 * closing (lmdb_open.c), free space (lmdb_space.c, lmdb_free_list.c), durability (lmdb_checkpoint.c), damage
 * (lmdb_verify.c, lmdb_error.c).
 *
 * A commit is durable when its record is in the write-ahead log (wal.h). For the readers LMDB commits the same
 * transaction without a flush, alone or together with later ones. From time to time the state after a commit becomes a
 * checkpoint (checkpoint.h): the writer's thread begins a read transaction of that state and switches the log to its
 * other file. The checkpoint's thread then flushes the volume's file, writes the checkpoint, and ends the read
 * transaction of the checkpoint before. */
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
    bool busy;       /* the writer: between begin and end */
    enum err failed; /* first failure of a write transaction: LMDB refuses everything after it */
    uint32_t cursors_open;
    struct lmdb_txn *next; /* pool */
};

enum checkpoint_phase {
    CHECKPOINT_NONE,    /* the writer may begin one */
    CHECKPOINT_WAITING, /* the thread has `next` to make */
    CHECKPOINT_CLOSING, /* the thread ends */
};

struct lmdb_checkpointer {
    struct checkpoint_file file;
    struct checkpoint last;
    struct checkpoint next;
    MDB_txn *pin;                 /* keeps the pages of `last` */
    MDB_txn *pin_next;            /* of `next` */
    uint64_t began_ms;            /* when the log's current file was begun */
    uint64_t changed_pages;       /* Commits have written or freed this many pages since then. */
    struct written_pages written; /* Those that were written. */
    struct written_pages written_before_next;
    uint64_t bytes_max;
    uint64_t interval_ms;
    bool inline_only; /* no thread: the writer makes them */
    pthread_t thread;
    pthread_mutex_t mutex; /* phase; while it is WAITING, the thread owns the members with `next` in their names */
    pthread_cond_t changed;
    enum checkpoint_phase phase;
};

/* A page that a write transaction of LMDB has on the heap. */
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
    int lock_fd;       /* of the volume's file */
    bool follows_disk; /* its bound is the size of the file system */
    uint32_t flush_delay_ms;
    uint64_t room_end; /* atomic: the volume's file has blocks up to here */
    pthread_mutex_t pool_mutex;
    struct lmdb_txn *pool; /* reset read transactions */
    struct lmdb_txn writer;
    pthread_t writer_thread;         /* atomic: the last one that wrote, which must publish */
    uint64_t last_commit;            /* atomic: its number, hidden or not */
    uint64_t published;              /* atomic: the number of the last commit that LMDB has made */
    uint64_t newest_txn;             /* Atomic. The last transaction of LMDB whose commit has begun. */
    uint64_t hidden_used_pages;      /* Atomic. The pages in use with the hidden commits, or 0 if there are none. */
    bool is_short_of_space;          /* The last commit that could have been hidden found too little space for that. */
    struct lmdb_copy copied_sibling; /* a run of deletes takes nodes from the same leaf, and need not seek it again */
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
    "in a cluster, empty the data directory and let the node join anew with `pillarbox ctl node add --replace`; "      \
    "restore a single server from a backup (docs/operating/damage.md)"

/* Logs and aborts: a commit that cannot be made durable must not be answered. The restart recovers from the disk. */
__attribute__((noreturn, cold)) void lmdb_fatal(const char *what, const char *reason, int code);
/* Stops the process like lmdb_fatal, and logs the error with its origin. */
__attribute__((noreturn, cold)) void lmdb_fatal_error(const char *what, enum err e, int code);
/* As lmdb_fatal, or for ERR_CORRUPT as kv_lmdb_stop_damaged. */
__attribute__((noreturn, cold)) void lmdb_stop(const char *what, enum err e);
/* LMDB's code as an error. A code after which the store cannot go on is fatal. */
MUST_CHECK enum err lmdb_error(const char *what, int rc);

/* From watch to unwatch a fault in the map, or a failed assertion of the environment, counts as damage. */
void lmdb_watch(struct lmdb_kv *kv);
void lmdb_unwatch(const struct lmdb_kv *kv);

/* So does any fault inside LMDB_CALL, which is for the calls that follow pages. */
extern __thread volatile bool lmdb_in_call;
#define LMDB_CALL(call) (lmdb_in_call = true, lmdb_call_end(call))
static inline int lmdb_call_end(int rc)
{
    lmdb_in_call = false;
    return rc;
}

/* --- lmdb_verify.c: these return LMDB's codes, MDB_CORRUPTED for damage --- */

/* That a value ends within its pages. */
MUST_CHECK int lmdb_value_verify(const struct lmdb_map *map, const MDB_val *value);
/* mdb_cursor_get, for rows of possible sizes. */
MUST_CHECK int lmdb_cursor_get(const struct lmdb_map *map, MDB_cursor *cursor, MDB_val *key, MDB_val *value,
                               MDB_cursor_op op);
/* The pages that LMDB will copy or free when a key is written. The cursor stands at the key or beside its place, and
 * may be moved by one row. */
MUST_CHECK int lmdb_put_verify(const struct lmdb_map *map, MDB_cursor *cursor, struct slice key);
/* The same before the cursor's row, which has this value, is deleted. */
MUST_CHECK int lmdb_del_verify(struct lmdb_kv *kv, MDB_cursor *cursor, const MDB_val *value);
/* Before a write transaction is committed: the pages at both ends of the free list. */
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
/* The pages in use after the last commit, hidden or not. UINT64_MAX: all reader slots are taken. */
uint64_t lmdb_used_pages(struct lmdb_kv *kv);
/* Makes deferred commits durable, if there is room. Between transactions. */
void lmdb_flush_deferred(struct lmdb_kv *kv);
void lmdb_delay(uint32_t ms);
/* LMDB's commit, without a flush. */
MUST_CHECK enum err lmdb_pages_commit(struct lmdb_kv *kv, MDB_txn *txn);
/* Makes the changes of one or more records in a transaction of LMDB. payload: their payloads, one behind the other. */
MUST_CHECK enum err lmdb_carry_out(struct lmdb_kv *kv, MDB_txn *txn, struct slice payload);

/* --- lmdb_free_list.c: the writer's thread --- */

/* Pages that a commit has freed, and that are not in the free list yet. */
struct lmdb_freed {
    uint64_t *pages;
    size_t n;
    size_t passed;
};

/* Takes the freed pages from a transaction that is about to be committed, if listing them could take long. */
void lmdb_freed_withhold(MDB_txn *txn, struct lmdb_freed *out);
/* Passes the next of them to a new transaction, whose commit lists them. */
void lmdb_freed_pass_row(struct lmdb_freed *freed, MDB_txn *txn);
void lmdb_freed_fini(struct lmdb_freed *freed);
/* mdb_cursor_put, with a bounded search for adjacent pages. */
MUST_CHECK int lmdb_cursor_put(const struct lmdb_map *map, MDB_cursor *cursor, MDB_val *key, MDB_val *value,
                               unsigned flags);

/* --- lmdb_space.c: any thread --- */

/* The size of the file's map: `wanted`, or for 0 enough for a file system that is enlarged. It is less where the file
 * cannot be that large. */
uint64_t lmdb_map_bytes(int fd, uint64_t wanted);
/* Whether the transaction's pages will find space, also if its changes have to be made again. */
MUST_CHECK bool lmdb_space_for(struct lmdb_kv *kv, const struct lmdb_write_txn *txn);
/* The file's size and bound. When the disk or a quota does not let the file grow, the bound is its size. */
void lmdb_space_stat(struct lmdb_kv *kv, struct kv_stat *out);

/* --- lmdb_open.c --- */

extern const struct kv_ops lmdb_ops; /* kv_lmdb.c */
void lmdb_close(struct kv *base);

/* --- lmdb_checkpoint.c: called on the writer's thread, or before there is one --- */

/* The names of files made in the volume's folder survive a power cut. ERR_IO, ERR_NOMEM. */
MUST_CHECK enum err lmdb_sync_parent(const char *path);
/* Before LMDB opens the file: puts it back to the last checkpoint. *out_known: there is one. Errors explain why. */
MUST_CHECK enum err lmdb_checkpoint_restore(struct lmdb_kv *kv, const char *path, bool *out_known, struct buf *why);
/* After LMDB has opened the file: carries out the log's records behind the checkpoint, makes a checkpoint of the
 * result, and starts the thread. */
MUST_CHECK enum err lmdb_checkpoint_start(struct lmdb_kv *kv, const struct kv_lmdb_config *cfg, bool known,
                                          struct buf *why);
/* Records the pages of a transaction that is about to be committed. */
void lmdb_checkpoint_add_pages(struct lmdb_kv *kv, const struct lmdb_write_txn *txn);
/* Whether it is time for a checkpoint. */
bool lmdb_checkpoint_due(struct lmdb_kv *kv);
/* After each publish: begins a checkpoint that is due. Waits only when the log has grown to several times its bound. */
void lmdb_checkpoint_tick(struct lmdb_kv *kv);
/* After a transaction that found no room, a checkpoint makes some: the log continues at the start of its other file,
 * which has blocks, and LMDB can reuse the pages that were freed since the last checkpoint. */
void lmdb_checkpoint_soon(struct lmdb_kv *kv);
/* Makes the published state a checkpoint, on this thread; blocks on the disk. */
void lmdb_checkpoint_now(struct lmdb_kv *kv);
/* Makes the last checkpoint, so that the next start has nothing to carry out, and ends the thread. */
void lmdb_checkpoint_stop(struct lmdb_kv *kv);
