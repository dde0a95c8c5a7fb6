#include "proto/base/thread.h"
#include "storage/kv/lmdb_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/fault.h"
#include "proto/base/log.h"
#include "proto/base/rng.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

/* While there are commits, a checkpoint is taken at least this often. The longer the interval is, the more commits
 * share one write of a page. */
#define INTERVAL_MS_DEFAULT 30000
/* LMDB reuses no page of the last checkpoint's tree until the next checkpoint is taken. So this shorter interval
 * applies when space is short, or when many pages have changed. That also bounds the pages that a replay reads. */
#define BUSY_INTERVAL_MS 1000
#define CHANGED_MAP_SHARE 64
#define BYTES_MAX_DEFAULT ((uint64_t)64 << 20)
/* On a small disk the log is smaller: 1/64 of the file system, at least BYTES_MAX_LEAST. Otherwise it could outgrow the
 * space that storage.reserve keeps free. */
#define BYTES_MAX_DISK_SHARE 64
#define BYTES_MAX_LEAST ((uint64_t)1 << 20)
/* When the log reaches this many times its bound while a checkpoint is being made, the writer waits for the disk. */
#define BYTES_MAX_FACTOR 4
/* A replay commits after this fraction of the log's bound. */
#define REPLAY_PARTS 4

static enum err complain(struct buf *why, enum err e, const char *path, const char *what)
{
    return EXPLAIN(why, e, "%s: %s: %s", path, what, err_text(e));
}

static uint32_t page_bytes(MDB_env *env)
{
    MDB_stat st;
    ASSERT(mdb_env_stat(env, &st) == MDB_SUCCESS);
    return st.ms_psize;
}

/* --- making one --- */

/* A killed mdb_copy or mdb_stat leaves its slot in the table of readers, which would keep all later pages from being
 * reused. After a failure, the next call tries again. */
static void dead_readers_clear(struct lmdb_kv *kv)
{
    (void)mdb_reader_check(kv->env, NULL);
}

/* Takes the state after the last commit, held by a read transaction. False: there is no slot or memory for one. */
static bool checkpoint_capture(struct lmdb_kv *kv)
{
    struct lmdb_checkpointer *c = &kv->checkpointer;
    int rc = mdb_txn_begin(kv->env, NULL, MDB_RDONLY, &c->pin_next);
    if (rc != MDB_SUCCESS) {
        return false;
    }
    c->next = (struct checkpoint){.store = c->last.store,
                                  .seq = kv->wal == NULL ? 0 : wal_seq(kv->wal),
                                  .txnid = mdb_txn_id(c->pin_next),
                                  .page_bytes = page_bytes(kv->env)};
    enum err e = checkpoint_meta_read(kv->lock_fd, c->next.txnid, c->next.page_bytes, c->next.meta);
    if (e != OK) {
        lmdb_stop("checkpoint", e);
    }
    const struct written_pages empty = c->written_before_next;
    c->written_before_next = c->written;
    c->written = empty;
    c->changed_pages = 0;
    return true;
}

void lmdb_checkpoint_add_pages(struct lmdb_kv *kv, const struct lmdb_write_txn *txn)
{
    kv->checkpointer.changed_pages += txn->dirty[0].number + txn->freed[0];
    written_pages_add(&kv->checkpointer.written, txn);
}

/* Makes the captured state the checkpoint; blocks on the disk. Afterwards the log's other file and the pages of the
 * older state may be used again. */
static void checkpoint_make(struct lmdb_kv *kv)
{
    struct lmdb_checkpointer *c = &kv->checkpointer;
    fault_pass(FAULT_CHECKPOINT_BEFORE);
    /* This descriptor is not LMDB's, so the flush reports an error of these writes again. */
    written_pages_write(&c->written_before_next, kv->lock_fd, kv->map.page_bytes);
    int rc = mdb_env_sync(kv->env, 1);
    if (rc != MDB_SUCCESS) {
        lmdb_fatal("mdb_env_sync", mdb_strerror(rc), rc);
    }
    enum err e = checkpoint_write(&c->file, &c->next);
    if (e != OK) {
        lmdb_stop("checkpoint", e);
    }
    lmdb_delay(2 * kv->flush_delay_ms);
    fault_pass(FAULT_CHECKPOINT_AFTER);
    dead_readers_clear(kv);
    mdb_txn_abort(c->pin);
    c->pin = c->pin_next;
    c->pin_next = NULL;
    c->last = c->next;
}

static void *checkpoint_thread(void *ctx)
{
    struct lmdb_kv *kv = ctx;
    struct lmdb_checkpointer *c = &kv->checkpointer;
    ASSERT(pthread_mutex_lock(&c->mutex) == 0);
    while (c->phase != CHECKPOINT_CLOSING) {
        if (c->phase != CHECKPOINT_WAITING) {
            ASSERT(pthread_cond_wait(&c->changed, &c->mutex) == 0);
            continue;
        }
        ASSERT(pthread_mutex_unlock(&c->mutex) == 0);
        checkpoint_make(kv);
        ASSERT(pthread_mutex_lock(&c->mutex) == 0);
        c->phase = CHECKPOINT_NONE;
        ASSERT(pthread_cond_signal(&c->changed) == 0);
    }
    ASSERT(pthread_mutex_unlock(&c->mutex) == 0);
    return NULL;
}

static void phase_enter(struct lmdb_checkpointer *c, enum checkpoint_phase phase)
{
    ASSERT(pthread_mutex_lock(&c->mutex) == 0);
    ASSERT(c->phase == CHECKPOINT_NONE);
    c->phase = phase;
    ASSERT(pthread_cond_signal(&c->changed) == 0);
    ASSERT(pthread_mutex_unlock(&c->mutex) == 0);
}

/* Whether no checkpoint is being made. `wait` waits until then. */
static bool is_free(struct lmdb_checkpointer *c, bool wait)
{
    ASSERT(pthread_mutex_lock(&c->mutex) == 0);
    while (wait && c->phase == CHECKPOINT_WAITING) {
        ASSERT(pthread_cond_wait(&c->changed, &c->mutex) == 0);
    }
    bool free = c->phase == CHECKPOINT_NONE;
    ASSERT(pthread_mutex_unlock(&c->mutex) == 0);
    return free;
}

static bool must_wait(const struct lmdb_kv *kv)
{
    return wal_bytes(kv->wal) >= BYTES_MAX_FACTOR * kv->checkpointer.bytes_max;
}

static uint64_t checkpoint_interval_ms(const struct lmdb_kv *kv)
{
    const struct lmdb_checkpointer *c = &kv->checkpointer;
    const uint64_t changed_bytes_max = u64_min(c->bytes_max, kv->map.bytes / CHANGED_MAP_SHARE);
    if (kv->is_short_of_space || c->changed_pages * kv->map.page_bytes >= changed_bytes_max) {
        return BUSY_INTERVAL_MS;
    }
    return c->interval_ms;
}

bool lmdb_checkpoint_due(struct lmdb_kv *kv)
{
    struct lmdb_checkpointer *c = &kv->checkpointer;
    bool full = wal_bytes(kv->wal) >= c->bytes_max;
    bool old = !c->inline_only && clock_mono_ms(clock_system()) - c->began_ms >= checkpoint_interval_ms(kv);
    return (full || old) && (must_wait(kv) || is_free(c, false));
}

/* Only while no checkpoint is being made. */
static void checkpoint_begin(struct lmdb_kv *kv)
{
    struct lmdb_checkpointer *c = &kv->checkpointer;
    if (!checkpoint_capture(kv)) {
        return;
    }
    wal_switch(kv->wal);
    c->began_ms = clock_mono_ms(clock_system());
    if (c->inline_only) {
        checkpoint_make(kv);
    } else {
        phase_enter(c, CHECKPOINT_WAITING);
    }
}

void lmdb_checkpoint_tick(struct lmdb_kv *kv)
{
    if (lmdb_checkpoint_due(kv) && is_free(&kv->checkpointer, must_wait(kv))) {
        checkpoint_begin(kv);
    }
}

/* On a full disk the WAL's current file may be too small for a single record. The WAL then returns to the other. */
void lmdb_checkpoint_for_space(struct lmdb_kv *kv)
{
    dead_readers_clear(kv);
    if (is_free(&kv->checkpointer, true) && (wal_bytes(kv->wal) > 0 || wal_other_file_is_larger(kv->wal))) {
        checkpoint_begin(kv);
        (void)is_free(&kv->checkpointer, true);
    }
}

/* The log stays in its file, which may be empty: a replay skips the records that the checkpoint has. */
void lmdb_checkpoint_now(struct lmdb_kv *kv)
{
    if (!is_free(&kv->checkpointer, true) || !checkpoint_capture(kv)) {
        lmdb_stop("checkpoint", ERR_NOMEM);
    }
    checkpoint_make(kv);
}

/* --- start --- */

static bool file_beside(const char *path, const char *suffix)
{
    char name[4096];
    int n = snprintf(name, sizeof(name), "%s%s", path, suffix);
    return n > 0 && (size_t)n < sizeof(name) && access(name, F_OK) == 0;
}

/* The last checkpoint, and the store id of the volume's file. *out_found: there is a checkpoint. */
static enum err checkpoint_load(struct lmdb_kv *kv, bool *out_found, uint64_t *out_store_id)
{
    struct lmdb_checkpointer *c = &kv->checkpointer;
    enum err e = checkpoint_read(&c->file, &c->last);
    if (e != OK && e != ERR_NOTFOUND) {
        return e;
    }
    *out_found = e != ERR_NOTFOUND;
    return checkpoint_store_id_read(kv->lock_fd, out_store_id);
}

/* Puts the volume's file back to its checkpoint. A store without a store id and without records was never finished: it
 * is made anew, and *out_known is false. */
static enum err state_restore(struct lmdb_kv *kv, const char *path, bool *out_known, struct buf *why)
{
    const struct checkpoint *last = &kv->checkpointer.last;
    bool found;
    uint64_t store_id;
    enum err e = checkpoint_load(kv, &found, &store_id);
    if (e != OK) {
        return complain(why, e, path, "cannot read its checkpoint");
    }
    if (!found && (store_id != 0 || file_beside(path, "-wal0"))) {
        return complain(why, ERR_HERE(ERR_CORRUPT), path,
                        "has a write-ahead log, but its checkpoint file is missing; put that file back");
    }
    *out_known = found && (store_id != 0 || last->seq != 0);
    if (!*out_known) {
        return OK;
    }
    e = checkpoint_restore(kv->lock_fd, last);
    if (e != OK) {
        return complain(why, e, path,
                        "cannot roll back to its checkpoint (do the files beside it belong to another volume?)");
    }
    e = checkpoint_affirm(&kv->checkpointer.file, last); /* its flush may have failed, and ended the last process */
    if (e != OK) {
        return complain(why, e, path, "cannot rewrite its checkpoint");
    }
    return OK;
}

enum err lmdb_checkpoint_restore(struct lmdb_kv *kv, const char *path, bool *out_known, struct buf *why)
{
    struct lmdb_checkpointer *c = &kv->checkpointer;
    TRY(checkpoint_open(path, true, &c->file, why));
    enum err e = state_restore(kv, path, out_known, why);
    if (e != OK) {
        checkpoint_close(&c->file);
    }
    return e;
}

static enum err first_write(struct lmdb_kv *kv, const char *path)
{
    struct lmdb_checkpointer *c = &kv->checkpointer;
    if (mdb_env_sync(kv->env, 1) != MDB_SUCCESS) {
        return ERR_HERE(ERR_IO);
    }
    TRY(checkpoint_write(&c->file, &c->last));
    return lmdb_sync_parent(path);
}

/* The first checkpoint of a store that is new, or older than checkpoints: then each commit was flushed. */
static enum err first_make(struct lmdb_kv *kv, const char *path, struct buf *why)
{
    struct lmdb_checkpointer *c = &kv->checkpointer;
    c->last.store = rng_u64(rng_system());
    if (!checkpoint_capture(kv)) {
        return ERR_NOMEM;
    }
    c->pin = c->pin_next;
    c->pin_next = NULL;
    c->last = c->next;
    enum err e = first_write(kv, path);
    if (e != OK) {
        return complain(why, e, path, "cannot write its first checkpoint");
    }
    return OK;
}

struct replaying {
    struct lmdb_kv *kv;
    MDB_txn *txn;
    uint64_t bytes;
    uint64_t records;
};

static enum err replay_commit(struct replaying *r)
{
    if (r->txn == NULL) {
        return OK;
    }
    MDB_txn *txn = r->txn;
    r->txn = NULL;
    r->bytes = 0;
    return lmdb_pages_commit(r->kv, txn);
}

static enum err record_carry_out(void *ctx, struct slice payload)
{
    struct replaying *r = ctx;
    if (r->txn == NULL) {
        TRY(lmdb_error("mdb_txn_begin", mdb_txn_begin(r->kv->env, NULL, 0, &r->txn)));
    }
    TRY(lmdb_carry_out(r->kv, r->txn, payload));
    r->records++;
    r->bytes += payload.n;
    if (r->bytes < r->kv->checkpointer.bytes_max / REPLAY_PARTS) {
        return OK;
    }
    return replay_commit(r);
}

static enum err replay_all(struct replaying *r)
{
    TRY(wal_replay(r->kv->wal, r->kv->checkpointer.last.seq, record_carry_out, r));
    return replay_commit(r);
}

/* The last checkpoint's pages are held until the next one is made, so after a crash the replay can begin again. */
static enum err log_replay(struct lmdb_kv *kv, const char *path, struct buf *why)
{
    struct replaying r = {.kv = kv};
    enum err e = replay_all(&r);
    if (r.txn != NULL) {
        mdb_txn_abort(r.txn); /* only after an error */
    }
    if (e != OK) {
        return complain(why, e, path, "its write-ahead log cannot be replayed");
    }
    /* Voided records need a checkpoint too. The next commit overwrites them, which would leave a gap in the log. */
    if (wal_seq(kv->wal) == kv->checkpointer.last.seq) {
        return OK;
    }
    if (!checkpoint_capture(kv)) {
        return ERR_NOMEM;
    }
    checkpoint_make(kv);
    log_info("kv.recovered", "the store was not closed cleanly; its write-ahead log was replayed",
             LOG_STR("path", path), LOG_U64("transactions", r.records));
    return OK;
}

/* Another process that has LMDB's table of readers open; 0: none. Closing the descriptor drops this process's own lock
 * on that table, so this is only for a store that will not be opened. */
static pid_t other_user(const char *path)
{
    char name[4096];
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = 1};
    int n = snprintf(name, sizeof(name), "%s-lock", path);
    if (n <= 0 || (size_t)n >= sizeof(name)) {
        return 0;
    }
    int fd = open(name, O_RDWR | O_CLOEXEC);
    if (fd < 0) {
        return 0;
    }
    bool locked = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    close(fd);
    if (!locked) {
        return 0;
    }
    return lock.l_pid;
}

/* Holds the last checkpoint's state. While another program has the table of readers open, LMDB takes the last
 * transaction's number from there and not from the restored meta page: such a store cannot be opened. */
static enum err pin_last(struct lmdb_kv *kv, const char *path, struct buf *why)
{
    struct lmdb_checkpointer *c = &kv->checkpointer;
    if (c->pin != NULL) {
        return OK; /* the first checkpoint, just made */
    }
    int rc = mdb_txn_begin(kv->env, NULL, MDB_RDONLY, &c->pin);
    if (rc != MDB_SUCCESS) {
        return lmdb_error("mdb_txn_begin", rc);
    }
    if (mdb_txn_id(c->pin) == c->last.txnid) {
        return OK;
    }
    pid_t pid = other_user(path);
    if (pid == 0) {
        return complain(why, ERR_HERE(ERR_CORRUPT), path, "does not match its checkpoint");
    }
    return EXPLAIN(why, ERR_LOCKED,
                   "%s: cannot recover this database after a crash, because process %ld is reading it (perhaps "
                   "mdb_stat or mdb_copy); nothing is lost: end that process and start the server again",
                   path, (long)pid);
}

/* A new store gets its store id after all its files. So when a store with a store id lacks a file, no crash was the
 * cause. */
static enum err wal_begin_use(struct lmdb_kv *kv, const char *path, bool known, struct buf *why)
{
    struct wal_config cfg = {.path = path, .store = kv->checkpointer.last.store};
    if (known && !(file_beside(path, "-wal0") && file_beside(path, "-wal1"))) {
        return complain(why, ERR_HERE(ERR_CORRUPT), path,
                        "its write-ahead log (-wal0, -wal1) is missing; put those files back");
    }
    TRY(wal_open(&cfg, &kv->wal, why));
    TRY(lmdb_sync_parent(path));
    if (!known) {
        TRY(checkpoint_store_id_write(kv->lock_fd, cfg.store));
    }
    return log_replay(kv, path, why);
}

static void thread_start(struct lmdb_kv *kv, const struct kv_lmdb_config *cfg)
{
    struct lmdb_checkpointer *c = &kv->checkpointer;
    c->inline_only = cfg->checkpoint_inline;
    c->interval_ms = cfg->checkpoint_ms == 0 ? INTERVAL_MS_DEFAULT : cfg->checkpoint_ms;
    c->began_ms = clock_mono_ms(clock_system());
    ASSERT(pthread_mutex_init(&c->mutex, NULL) == 0);
    ASSERT(pthread_cond_init(&c->changed, NULL) == 0);
    if (!c->inline_only) {
        ASSERT(thread_create("pb-checkpoint", checkpoint_thread, kv, &c->thread) == OK);
    }
}

static void resources_free(struct lmdb_kv *kv)
{
    struct lmdb_checkpointer *c = &kv->checkpointer;
    if (c->pin_next != NULL) {
        mdb_txn_abort(c->pin_next);
    }
    if (c->pin != NULL) {
        mdb_txn_abort(c->pin);
    }
    if (kv->wal != NULL) {
        wal_close(kv->wal);
    }
    written_pages_fini(&c->written);
    written_pages_fini(&c->written_before_next);
}

static uint64_t bytes_max_of(const struct lmdb_kv *kv)
{
    struct statvfs v;
    if (fstatvfs(kv->lock_fd, &v) != 0 || v.f_blocks == 0) {
        return BYTES_MAX_DEFAULT;
    }
    uint64_t share = (uint64_t)v.f_blocks * v.f_frsize / BYTES_MAX_DISK_SHARE;
    if (share < BYTES_MAX_LEAST) {
        return BYTES_MAX_LEAST;
    }
    if (share > BYTES_MAX_DEFAULT) {
        return BYTES_MAX_DEFAULT;
    }
    return share;
}

static enum err state_start(struct lmdb_kv *kv, const char *path, bool known, struct buf *why)
{
    if (!known) {
        TRY(first_make(kv, path, why));
    }
    TRY(pin_last(kv, path, why));
    return wal_begin_use(kv, path, known, why);
}

enum err lmdb_checkpoint_start(struct lmdb_kv *kv, const struct kv_lmdb_config *cfg, bool known, struct buf *why)
{
    kv->checkpointer.bytes_max = cfg->checkpoint_bytes == 0 ? bytes_max_of(kv) : cfg->checkpoint_bytes;
    written_pages_init(&kv->checkpointer.written);
    written_pages_init(&kv->checkpointer.written_before_next);
    enum err e = state_start(kv, cfg->path, known, why);
    if (e != OK) {
        resources_free(kv);
        return e;
    }
    thread_start(kv, cfg);
    return OK;
}

/* --- end --- */

void lmdb_checkpoint_stop(struct lmdb_kv *kv)
{
    struct lmdb_checkpointer *c = &kv->checkpointer;
    bool free = is_free(c, true);
    ASSERT(free);
    if (wal_seq(kv->wal) != c->last.seq && checkpoint_capture(kv)) {
        checkpoint_make(kv);
    }
    phase_enter(c, CHECKPOINT_CLOSING);
    if (!c->inline_only) {
        ASSERT(pthread_join(c->thread, NULL) == 0);
    }
    ASSERT(pthread_cond_destroy(&c->changed) == 0);
    ASSERT(pthread_mutex_destroy(&c->mutex) == 0);
    resources_free(kv);
    checkpoint_close(&c->file);
}

/* A new file's name must survive a power loss too. */
enum err lmdb_sync_parent(const char *path)
{
    char *dir = mem_strdup(path);
    TRY_ALLOC(dir);
    char *slash = strrchr(dir, '/');
    if (slash != NULL) {
        slash[slash == dir ? 1 : 0] = '\0';
    }
    int fd = open(slash == NULL ? "." : dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    mem_free(dir);
    if (fd < 0) {
        return ERR_HERE(ERR_IO);
    }
    int rc = fsync(fd);
    close(fd);
    if (rc != 0) {
        return ERR_HERE(ERR_IO);
    }
    return OK;
}
