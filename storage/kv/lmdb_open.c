#include "storage/kv/lmdb_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/assert.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/kv/key_order.h"

_Static_assert(sizeof(off_t) == 8 && sizeof(size_t) == 8, "a volume is larger than a 32-bit offset");

#define READERS_MAX_DEFAULT 512
#define CHECKPOINT_READERS 2 /* the state of the last checkpoint, and that of the one being made */

static enum err lmdb_open_refuse(struct buf *why, enum err e, const char *path, const char *what, const char *reason)
{
    return EXPLAIN(why, e, "%s: %s: %s", path, what, reason);
}

static enum err lock_file(const struct kv_lmdb_config *cfg, int *out_fd, struct buf *why)
{
    int fd = open(cfg->path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        return lmdb_open_refuse(why, ERR_HERE(ERR_IO), cfg->path, "cannot open", strerror(errno));
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        int reason = errno;
        close(fd);
        if (reason == EWOULDBLOCK) {
            return lmdb_open_refuse(why, ERR_LOCKED, cfg->path, "cannot lock", "another process uses it");
        }
        return lmdb_open_refuse(why, ERR_HERE(ERR_IO), cfg->path, "cannot lock", strerror(reason));
    }
    if (lmdb_sync_parent(cfg->path) != OK) {
        close(fd);
        return lmdb_open_refuse(why, ERR_HERE(ERR_IO), cfg->path, "cannot sync its folder", strerror(errno));
    }
    *out_fd = fd;
    return OK;
}

static enum err open_error(int rc)
{
    switch (rc) {
    case MDB_INVALID:
    case MDB_VERSION_MISMATCH:
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INCOMPATIBLE:
    case MDB_MAP_RESIZED:
        return ERR_HERE(ERR_CORRUPT);
    case ENOMEM:
        return ERR_NOMEM;
    case ENOSPC:
    case MDB_MAP_FULL:
        return ERR_FULL;
    default:
        return ERR_HERE(ERR_IO);
    }
}

static int compare_keys(const MDB_val *a, const MDB_val *b)
{
    return key_order(slice_make(a->mv_data, a->mv_size), slice_make(b->mv_data, b->mv_size));
}

static int open_dbi(struct lmdb_kv *kv)
{
    MDB_txn *txn;
    int rc = mdb_txn_begin(kv->env, NULL, 0, &txn);
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    rc = lmdb_txn_is_known(txn) ? mdb_dbi_open(txn, NULL, 0, &kv->dbi) : MDB_VERSION_MISMATCH;
    if (rc == MDB_SUCCESS) {
        rc = mdb_set_compare(txn, kv->dbi, compare_keys);
    }
    if (rc != MDB_SUCCESS) {
        mdb_txn_abort(txn);
        return rc;
    }
    return mdb_txn_commit(txn);
}

/* LMDB writes the two meta pages of a new file without a flush. They are flushed here, before any other page is
 * written, so that a power cut leaves either a store or a file without rows (is_unfinished). */
static int create_env(struct lmdb_kv *kv, const char *path, unsigned flags)
{
    struct stat st;
    bool fresh = fstat(kv->lock_fd, &st) == 0 && st.st_size == 0;
    int rc = mdb_env_open(kv->env, path, flags, 0600);
    if (rc != MDB_SUCCESS || !fresh) {
        return rc;
    }
    return mdb_env_sync(kv->env, 1);
}

static int open_env(struct lmdb_kv *kv, const struct kv_lmdb_config *cfg)
{
    unsigned flags = MDB_NOSUBDIR | MDB_NOTLS | MDB_NOSYNC | MDB_NORDAHEAD;
    uint32_t readers = cfg->readers_max == 0 ? READERS_MAX_DEFAULT : cfg->readers_max;
    int dead = 0;
    int rc = mdb_env_set_mapsize(kv->env, lmdb_map_bytes(kv->lock_fd, cfg->map_bytes));
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    rc = mdb_env_set_maxreaders(kv->env, readers + CHECKPOINT_READERS);
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    rc = create_env(kv, cfg->path, flags);
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    rc = mdb_reader_check(kv->env, &dead); /* slots of dead readers would keep pages from ever being reused */
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    if (!lmdb_map_find(kv->env, &kv->map)) {
        return MDB_VERSION_MISMATCH;
    }
    return open_dbi(kv);
}

static int make_env(struct lmdb_kv *kv, const struct kv_lmdb_config *cfg)
{
    int rc = mdb_env_create(&kv->env);
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    rc = open_env(kv, cfg);
    if (rc != MDB_SUCCESS) {
        mdb_env_close(kv->env);
    }
    return rc;
}

/* Whether a file that is no store was left by a power cut while a store was made. Such a file is no longer than the two
 * meta pages, each of which is LMDB's or empty, and it never had a row. A store of a system with smaller pages has its
 * second meta page in between. */
static bool is_unfinished(const struct lmdb_kv *kv)
{
    struct stat st;
    const off_t page = (off_t)u64_min((uint64_t)sysconf(_SC_PAGESIZE), STORE_PAGE_BYTES_MAX);
    if (fstat(kv->lock_fd, &st) != 0 || st.st_size > 2 * page) {
        return false;
    }
    for (off_t at = META_MAGIC_AT; at < st.st_size; at += STORE_PAGE_BYTES_MIN) {
        const uint32_t allowed = at % page == META_MAGIC_AT ? META_MAGIC : 0;
        uint32_t magic = 0;
        if (pread(kv->lock_fd, &magic, sizeof(magic), at) < 0 || (magic != 0 && magic != allowed)) {
            return false;
        }
    }
    return true;
}

static int volume_make_env(struct lmdb_kv *kv, const struct kv_lmdb_config *cfg)
{
    int rc = make_env(kv, cfg);
    if (rc == MDB_INVALID && is_unfinished(kv) && ftruncate(kv->lock_fd, 0) == 0) {
        rc = make_env(kv, cfg);
    }
    return rc;
}

/* Page tables are watched first, because the replay of the WAL reads scattered pages. */
static enum err volume_start_threads(struct lmdb_kv *kv, const struct kv_lmdb_config *cfg, bool known, struct buf *why)
{
    TRY(page_tables_start(&kv->page_tables, &kv->map, PAGE_TABLES_BUDGET_BYTES));
    return lmdb_checkpoint_start(kv, cfg, known, why);
}

/* The file is locked. */
static enum err volume_open_locked(struct lmdb_kv *kv, const struct kv_lmdb_config *cfg, struct buf *why)
{
    bool known;
    TRY(lmdb_checkpoint_restore(kv, cfg->path, &known, why));
    int rc = volume_make_env(kv, cfg);
    if (rc != MDB_SUCCESS) {
        checkpoint_close(&kv->checkpointer.file);
        return lmdb_open_refuse(why, open_error(rc), cfg->path, "cannot open as a volume", mdb_strerror(rc));
    }
    lmdb_watch(kv);
    enum err e = volume_start_threads(kv, cfg, known, why);
    if (e != OK) {
        page_tables_stop(&kv->page_tables);
        lmdb_unwatch(kv);
        mdb_env_close(kv->env);
        checkpoint_close(&kv->checkpointer.file);
    }
    return e;
}

static struct lmdb_kv *kv_new(const struct kv_lmdb_config *cfg)
{
    struct lmdb_kv *kv = mem_zalloc(sizeof(*kv));
    if (kv == NULL) {
        return NULL;
    }
    kv->base.ops = &lmdb_ops;
    kv->follows_disk = cfg->map_bytes == 0;
    kv->flush_delay_ms = cfg->flush_delay_ms;
    kv->writer.base.ops = &lmdb_ops;
    kv->writer.base.kv = &kv->base;
    kv->writer.write = true;
    return kv;
}

enum err kv_lmdb_open(const struct kv_lmdb_config *cfg, struct kv **out, struct buf *why)
{
    struct lmdb_kv *kv = kv_new(cfg);
    TRY_ALLOC(kv);
    enum err e = lock_file(cfg, &kv->lock_fd, why);
    if (e != OK) {
        mem_free(kv);
        return e;
    }
    e = volume_open_locked(kv, cfg, why);
    if (e == ERR_CORRUPT) {
        (void)!buf_printf(why, ". If it is damaged: %s", LMDB_REMEDY);
    }
    if (e != OK) {
        close(kv->lock_fd);
        mem_free(kv);
        return e;
    }
    ASSERT(pthread_mutex_init(&kv->pool_mutex, NULL) == 0);
    hidden_init(&kv->hidden);
    *out = &kv->base;
    return OK;
}

static enum err last_restore(struct checkpoint_file *f, int fd)
{
    struct checkpoint c;
    TRY(checkpoint_read(f, &c));
    return checkpoint_restore(fd, &c);
}

static enum err file_settle(struct checkpoint_file *f, const char *path, struct buf *why)
{
    struct kv_lmdb_config cfg = {.path = path};
    int fd;
    TRY(lock_file(&cfg, &fd, why));
    enum err e = last_restore(f, fd);
    close(fd);
    if (e == ERR_NOTFOUND || e == ERR_CORRUPT) {
        return OK; /* kv_pages_verify reports what is wrong */
    }
    return e;
}

enum err kv_lmdb_settle(const char *path, struct buf *why)
{
    struct checkpoint_file f;
    enum err e = checkpoint_open(path, false, &f, why);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    e = file_settle(&f, path, why);
    checkpoint_close(&f);
    return e;
}

/* --- close --- */

void lmdb_close(struct kv *base)
{
    struct lmdb_kv *kv = lmdb_kv_of(base);
    lmdb_publish(base);
    ASSERT(kv->writer.txn == NULL && !kv->writer.busy);
    lmdb_flush_deferred(kv);
    lmdb_checkpoint_stop(kv);
    for (struct lmdb_txn *t = kv->pool; t != NULL;) {
        struct lmdb_txn *next = t->next;
        mdb_txn_abort(t->txn);
        mem_free(t);
        t = next;
    }
    page_tables_stop(&kv->page_tables);
    lmdb_unwatch(kv);
    mdb_env_close(kv->env);
    ASSERT(pthread_mutex_destroy(&kv->pool_mutex) == 0);
    hidden_fini(&kv->hidden);
    close(kv->lock_fd); /* releases the flock */
    mem_free(kv);
}
