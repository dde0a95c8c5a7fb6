#include "storage/kv/kv_cache.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <lmdb.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/arena.h"
#include "proto/base/assert.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/kv/cache_verify.h"
#include "storage/kv/kv_pages.h"
#include "storage/kv/map_guard.h"
#include "storage/kv/page_tables.h"
#include "storage/kv/readahead.h"

#define FETCH_BYTES_MIN ((size_t)4 * KV_CHUNK_BYTES) /* the pages of such a value are read together */
#define READERS_MAX 512
#define SMALL_FILE_BYTES (1 << 20) /* Such a file is verified in full when it is opened. */
#define COPIES_BYTES_MAX ((size_t)256 << 20)
#define DAMAGED "a page is damaged or cannot be read"

struct cache {
    struct kv base;
    MDB_env *env;
    MDB_dbi dbi;
    struct lmdb_map map;
    struct page_tables page_tables;
    uint8_t metas[META_PAGES][META_BYTES]; /* as the last commit left them */
    uint64_t used_bytes;                   /* Atomic. The size of the pages that the last commit uses. */
    struct stat written;                   /* the file after this store's last write */
    const char *broken;                    /* atomic */
    /* A fault has left LMDB in the middle of a write transaction, which cannot be ended: its list of cursors points
     * into the lost stack, and ending frees them. It holds the writer's lock, which has to stay mapped. */
    bool stuck;
    struct cache *next_stuck;
};

struct cache_txn {
    struct kv_txn base;
    MDB_txn *txn;
    bool write;
    enum err failed;             /* LMDB refuses everything after a failure */
    struct cache_verify *verify; /* of a write transaction */
    struct cache_verified read;  /* of a read transaction */
    MDB_cursor *getter;          /* A read transaction gets rows with it, so that their pages are known. */
    struct arena copies;         /* of the keys and values that cursors gave out */
    struct arena got;            /* of the value that the last get gave out */
};

struct cache_cursor {
    struct kv_cursor base;
    MDB_cursor *cursor;
    bool past_end;
    size_t key_n; /* 0: there is no current row */
    uint8_t key[KV_KEY_BYTES_MAX];
};

static struct cache *cache_of(struct kv *kv)
{
    return (struct cache *)(void *)kv;
}

static struct cache_txn *txn_of(struct kv_txn *t)
{
    return (struct cache_txn *)(void *)t;
}

static struct cache_cursor *cursor_of(struct kv_cursor *c)
{
    return (struct cache_cursor *)(void *)c;
}

static MDB_val val_of(struct slice s)
{
    return (MDB_val){.mv_size = s.n, .mv_data = (void *)(uintptr_t)s.p};
}

/* --- calls of LMDB, under the guard --- */

enum verb {
    OPEN,
    BEGIN,
    COMMIT,
    ABORT,
    GET,
    PUT,
    DEL,
    CURSOR_OPEN,
    CURSOR_GET,
    COPY,
    METAS_KEEP,
    METAS_VERIFY,
    PUT_VERIFY,
    DEL_VERIFY,
    COMMIT_VERIFY
};

struct call {
    enum verb verb;
    struct cache *cache;
    const char *path;
    bool write; /* of the transaction */
    MDB_txn *txn;
    MDB_cursor *cursor;
    struct cache_verify *verify;
    struct cache_verified *read;
    unsigned flags; /* or the MDB_cursor_op */
    MDB_val key;
    MDB_val value;
    void *copy; /* gets the key and then the value */
    int rc;
};

static int del_make(struct call *x)
{
    MDB_stat before = {0};
    MDB_stat after = {0};
    (void)mdb_stat(x->txn, x->cache->dbi, &before); /* they fail only when the delete does */
    int rc = mdb_del(x->txn, x->cache->dbi, &x->key, NULL);
    (void)mdb_stat(x->txn, x->cache->dbi, &after);
    if (after.ms_leaf_pages < before.ms_leaf_pages) {
        cache_verify_merged(x->verify, after.ms_branch_pages != before.ms_branch_pages);
    }
    return rc;
}

static int code_of(bool sound)
{
    return sound ? MDB_SUCCESS : MDB_CORRUPTED;
}

static int code_of_verify(enum err e)
{
    return e == ERR_NOMEM ? ENOMEM : code_of(e == OK);
}

static int cursor_get_make(struct call *x)
{
    const int rc = mdb_cursor_get(x->cursor, &x->key, &x->value, (MDB_cursor_op)x->flags);
    if (x->write || (rc != MDB_SUCCESS && rc != MDB_NOTFOUND)) {
        return rc;
    }
    return cache_verify_read(x->read, &x->cache->map, x->cursor) == OK ? rc : MDB_CORRUPTED;
}

static void metas_keep(struct cache *c)
{
    struct lmdb_meta meta;
    uint64_t used_bytes = UINT64_MAX;
    memcpy(c->metas[0], lmdb_map_page(&c->map, 0), META_BYTES);
    memcpy(c->metas[1], lmdb_map_page(&c->map, 1), META_BYTES);
    if (lmdb_meta_decode(c->metas[meta_txn(c->metas[1]) > meta_txn(c->metas[0])], &meta)) {
        used_bytes = cache_used_pages(&meta) * meta.page_bytes;
    }
    __atomic_store_n(&c->used_bytes, used_bytes, __ATOMIC_RELAXED);
}

static int call_make(struct call *x)
{
    struct cache *c = x->cache;
    const struct slice key = slice_make(x->key.mv_data, x->key.mv_size);
    switch (x->verb) {
    case OPEN:
        return mdb_env_open(c->env, x->path, x->flags, 0600);
    case BEGIN:
        return mdb_txn_begin(c->env, NULL, x->flags, &x->txn);
    case COMMIT:
        return mdb_txn_commit(x->txn);
    case ABORT:
        mdb_txn_abort(x->txn);
        break;
    case GET:
        return mdb_get(x->txn, c->dbi, &x->key, &x->value);
    case PUT:
        return mdb_put(x->txn, c->dbi, &x->key, &x->value, x->flags);
    case DEL:
        return del_make(x);
    case CURSOR_OPEN:
        return mdb_cursor_open(x->txn, c->dbi, &x->cursor);
    case CURSOR_GET:
        return cursor_get_make(x);
    case COPY:
        memcpy(x->copy, x->key.mv_data, x->key.mv_size);
        memcpy((uint8_t *)x->copy + x->key.mv_size, x->value.mv_data, x->value.mv_size);
        break;
    case METAS_KEEP:
        metas_keep(c);
        break;
    case METAS_VERIFY:
        return code_of(memcmp(c->metas[0], lmdb_map_page(&c->map, 0), META_BYTES) == 0 &&
                       memcmp(c->metas[1], lmdb_map_page(&c->map, 1), META_BYTES) == 0);
    case PUT_VERIFY:
        return code_of_verify(cache_verify_put(x->verify, key, x->value.mv_size));
    case DEL_VERIFY:
        return code_of_verify(cache_verify_del(x->verify, key));
    case COMMIT_VERIFY:
        return code_of_verify(cache_verify_commit(x->verify));
    }
    return MDB_SUCCESS;
}

static void call_guarded(void *arg)
{
    struct call *x = arg;
    x->rc = call_make(x);
}

static void on_assertion(MDB_env *env, const char *text)
{
    (void)env;
    (void)text;
    map_guard_give_up();
}

static enum err cache_break(struct cache *c, const char *why)
{
    const char *none = NULL;
    __atomic_compare_exchange_n(&c->broken, &none, why, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED);
    return ERR_HERE(ERR_CORRUPT);
}

static enum err call_run(struct cache *c, struct call *x)
{
    x->cache = c;
    if (x->write && c->stuck) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (!map_guard_run(call_guarded, x)) {
        if (x->write) {
            c->stuck = true;
        }
        x->rc = MDB_PANIC;
        return cache_break(c, DAMAGED);
    }
    switch (x->rc) {
    case MDB_SUCCESS:
        return OK;
    case MDB_NOTFOUND:
        return ERR_NOTFOUND;
    case MDB_MAP_FULL:
    case MDB_TXN_FULL:
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
    case EIO: /* LMDB's word for a short write */
        return ERR_FULL;
    case ENOMEM:
        return ERR_NOMEM;
    case MDB_READERS_FULL:
        return ERR_OVERLOAD;
    case MDB_CORRUPTED:
        return cache_break(c, DAMAGED);
    default:
        return cache_break(c, x->rc < 0 ? mdb_strerror(x->rc) : "it cannot be written");
    }
}

static enum err txn_usable(const struct cache_txn *t)
{
    if (__atomic_load_n(&cache_of(t->base.kv)->broken, __ATOMIC_RELAXED) != NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return t->failed;
}

static enum err txn_run(struct cache_txn *t, struct call *x)
{
    TRY(txn_usable(t));
    x->write = t->write;
    x->txn = t->txn;
    x->verify = t->verify;
    x->read = &t->read;
    enum err e = call_run(cache_of(t->base.kv), x);
    if (e != ERR_NOTFOUND) {
        t->failed = e;
    }
    return e;
}

static enum err txn_read(struct cache_txn *t, struct call *x, struct arena *to, struct slice *out_key,
                         struct slice *out_value)
{
    TRY(txn_run(t, x));
    if (x->value.mv_data == NULL || x->key.mv_size > KV_KEY_BYTES_MAX || x->value.mv_size > COPIES_BYTES_MAX) {
        return cache_break(cache_of(t->base.kv), "a row is damaged");
    }
    readahead_record(x->value.mv_data);
    if (x->value.mv_size >= FETCH_BYTES_MIN) {
        readahead_fetch(x->value.mv_data, x->value.mv_size);
    }
    x->verb = COPY;
    x->copy = arena_alloc(to, x->key.mv_size + x->value.mv_size);
    TRY_ALLOC(x->copy);
    TRY(txn_run(t, x));
    *out_key = slice_make(x->copy, x->key.mv_size);
    *out_value = slice_make((uint8_t *)x->copy + x->key.mv_size, x->value.mv_size);
    return OK;
}

/* A fault in here leaves LMDB's transaction as it was, so the call does not count as a write. */
static enum err txn_verify(struct cache_txn *t, enum verb verb, MDB_val key, MDB_val value)
{
    TRY(txn_usable(t));
    t->failed =
        call_run(cache_of(t->base.kv), &(struct call){.verb = verb, .verify = t->verify, .key = key, .value = value});
    return t->failed;
}

static enum err txn_write(struct cache_txn *t, struct call *x)
{
    ASSERT(t->write);
    TRY(txn_verify(t, x->verb == PUT ? PUT_VERIFY : DEL_VERIFY, x->key, x->value));
    enum err e = txn_run(t, x);
    arena_reset(&t->copies);
    return e;
}

/* --- transactions --- */

const char *kv_cache_broken(struct kv *kv)
{
    struct cache *c = cache_of(kv);
    struct stat now;
    if (fstat(c->map.fd, &now) != 0 || now.st_nlink == 0) {
        (void)cache_break(c, "it was deleted");
    } else if (now.st_size != c->written.st_size || now.st_mtim.tv_sec != c->written.st_mtim.tv_sec ||
               now.st_mtim.tv_nsec != c->written.st_mtim.tv_nsec) {
        (void)cache_break(c, "another program has written to it");
    }
    return __atomic_load_n(&c->broken, __ATOMIC_RELAXED);
}

/* A fault while LMDB begins a transaction would lose its memory, so the two meta pages have to be there. */
static bool may_read(struct cache *c)
{
    struct stat now;
    if (fstat(c->map.fd, &now) == 0 && now.st_size < (off_t)META_PAGES * c->map.page_bytes) {
        (void)cache_break(c, "it was cut short");
    }
    return __atomic_load_n(&c->broken, __ATOMIC_RELAXED) == NULL;
}

static enum err verify_begin(struct cache_txn *t)
{
    struct cache *c = cache_of(t->base.kv);
    struct lmdb_meta meta;
    TRY(call_run(c, &(struct call){.verb = METAS_VERIFY}));
    if (!lmdb_meta_decode(c->metas[(mdb_txn_id(t->txn) - 1) % META_PAGES], &meta)) {
        return cache_break(c, DAMAGED);
    }
    t->verify = cache_verify_new(&c->map, &meta);
    TRY_ALLOC(t->verify);
    return OK;
}

static enum err cache_begin(struct kv *kv, bool write, struct kv_txn **out)
{
    struct cache *c = cache_of(kv);
    struct call x = {.verb = BEGIN, .write = write, .flags = write ? 0 : MDB_RDONLY};
    if (write ? kv_cache_broken(kv) != NULL : !may_read(c)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct cache_txn *t = mem_zalloc(sizeof(*t));
    TRY_ALLOC(t);
    enum err e = call_run(c, &x);
    if (e != OK) {
        mem_free(t);
        return e;
    }
    t->base = (struct kv_txn){.ops = kv->ops, .kv = kv};
    t->txn = x.txn;
    t->write = write;
    readahead_begin();
    arena_init(&t->copies, COPIES_BYTES_MAX);
    arena_init(&t->got, COPIES_BYTES_MAX);
    if (write) {
        e = verify_begin(t);
    }
    if (e != OK) {
        kv_abort(&t->base);
        return e;
    }
    *out = &t->base;
    return OK;
}

/* A write transaction may have written pages although it was not committed. */
static enum err txn_end(struct cache_txn *t, enum verb how)
{
    struct cache *c = cache_of(t->base.kv);
    struct call x = {.verb = how, .write = t->write, .txn = t->txn};
    if (t->getter != NULL) {
        mdb_cursor_close(t->getter);
    }
    enum err e = call_run(c, &x);
    if (e == OK && t->write && how == COMMIT) {
        e = call_run(c, &(struct call){.verb = METAS_KEEP});
    }
    if (t->write && fstat(c->map.fd, &c->written) != 0) {
        e = cache_break(c, "it cannot be read");
    }
    arena_fini(&t->copies);
    arena_fini(&t->got);
    cache_verify_free(t->verify);
    mem_free(t);
    return e;
}

static void cache_abort(struct kv_txn *t)
{
    (void)txn_end(txn_of(t), ABORT);
}

static enum err cache_commit(struct kv_txn *t)
{
    enum err e = txn_usable(txn_of(t));
    if (e == OK && txn_of(t)->write) {
        e = txn_verify(txn_of(t), COMMIT_VERIFY, (MDB_val){0}, (MDB_val){0});
    }
    if (e != OK) {
        cache_abort(t);
        return e;
    }
    return txn_end(txn_of(t), COMMIT);
}

static void cache_publish(struct kv *kv)
{
    (void)kv; /* no commit is hidden */
}

/* --- keys and cursors --- */

static enum err cache_get(struct kv_txn *base, struct slice key, struct slice *out_value)
{
    struct cache_txn *t = txn_of(base);
    if (!t->write && t->getter == NULL) {
        struct call opening = {.verb = CURSOR_OPEN};
        TRY(txn_run(t, &opening));
        t->getter = opening.cursor;
    }
    struct call x = {.verb = GET, .key = val_of(key)};
    if (!t->write) {
        x = (struct call){.verb = CURSOR_GET, .cursor = t->getter, .flags = MDB_SET, .key = val_of(key)};
    }
    arena_reset(&t->got);
    return txn_read(t, &x, &t->got, &key, out_value);
}

static enum err cache_put(struct kv_txn *t, struct slice key, struct slice value)
{
    return txn_write(txn_of(t), &(struct call){.verb = PUT, .key = val_of(key), .value = val_of(value)});
}

static enum err cache_reserve(struct kv_txn *t, struct slice key, size_t value_n, uint8_t **out_p)
{
    struct call x = {.verb = PUT, .flags = MDB_RESERVE, .key = val_of(key), .value.mv_size = value_n};
    TRY(txn_write(txn_of(t), &x));
    *out_p = x.value.mv_data; /* a page in memory, not in the map */
    return OK;
}

static enum err cache_del(struct kv_txn *t, struct slice key)
{
    return txn_write(txn_of(t), &(struct call){.verb = DEL, .key = val_of(key)});
}

static enum err cache_cursor_open(struct kv_txn *t, struct kv_cursor **out)
{
    struct call x = {.verb = CURSOR_OPEN};
    struct cache_cursor *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    enum err e = txn_run(txn_of(t), &x);
    if (e != OK) {
        mem_free(c);
        return e;
    }
    c->base = (struct kv_cursor){.ops = t->ops, .txn = t};
    c->cursor = x.cursor;
    *out = &c->base;
    return OK;
}

static void cache_cursor_close(struct kv_cursor *c)
{
    if (!txn_of(c->txn)->write || !cache_of(c->txn->kv)->stuck) {
        mdb_cursor_close(cursor_of(c)->cursor);
    }
    mem_free(c);
}

static enum err cursor_move(struct kv_cursor *base, MDB_cursor_op op, struct slice key, struct slice *out_key,
                            struct slice *out_value)
{
    struct cache_cursor *c = cursor_of(base);
    struct call x = {.verb = CURSOR_GET, .cursor = c->cursor, .flags = op, .key = val_of(key)};
    enum err e = txn_read(txn_of(base->txn), &x, &txn_of(base->txn)->copies, out_key, out_value);
    c->past_end = e == ERR_NOTFOUND && op != MDB_PREV;
    TRY(e);
    /* Keys out of order could keep a caller's scan from ending. */
    if (out_key->n == 0 || slice_cmp(*out_key, key) < 0 ||
        (op == MDB_NEXT && slice_cmp(*out_key, slice_make(c->key, c->key_n)) <= 0)) {
        return cache_break(cache_of(base->txn->kv), "a row is damaged");
    }
    memcpy(c->key, out_key->p, out_key->n);
    c->key_n = out_key->n;
    return OK;
}

static enum err cache_cursor_seek(struct kv_cursor *c, struct slice key, struct slice *out_key, struct slice *out_value)
{
    return cursor_move(c, MDB_SET_RANGE, key, out_key, out_value);
}

static enum err cache_cursor_next(struct kv_cursor *c, struct slice *out_key, struct slice *out_value)
{
    if (cursor_of(c)->past_end) {
        return ERR_NOTFOUND;
    }
    return cursor_move(c, MDB_NEXT, slice_str(""), out_key, out_value);
}

static enum err cache_cursor_prev(struct kv_cursor *c, struct slice *out_key, struct slice *out_value)
{
    return cursor_move(c, cursor_of(c)->past_end ? MDB_LAST : MDB_PREV, slice_str(""), out_key, out_value);
}

/* It deletes by key, on the path that is verified: the cursor may have come another way through damaged pages. */
static enum err cache_cursor_del(struct kv_cursor *base)
{
    struct cache_cursor *c = cursor_of(base);
    enum err e = cache_del(base->txn, slice_make(c->key, c->key_n));
    c->key_n = 0;
    if (e == ERR_NOTFOUND) {
        return cache_break(cache_of(base->txn->kv), DAMAGED);
    }
    return e;
}

/* --- the file --- */

static void cache_stat(struct kv *kv, struct kv_stat *out)
{
    const struct cache *c = cache_of(kv);
    struct stat st;
    uint64_t bytes = fstat(c->map.fd, &st) == 0 ? (uint64_t)st.st_size : 0;
    const uint64_t used_bytes = u64_min(bytes, __atomic_load_n(&c->used_bytes, __ATOMIC_RELAXED));
    *out = (struct kv_stat){.map_bytes = c->map.bytes, .used_bytes = used_bytes, .file_bytes = bytes};
}

/* A stuck store stays until the process ends, and gives back only its room on the disk. */
static void cache_close(struct kv *kv)
{
    static struct cache *all_stuck;
    struct cache *c = cache_of(kv);
    page_tables_stop(&c->page_tables);
    if (c->stuck) {
        (void)!ftruncate(c->map.fd, 0);
        c->next_stuck = __atomic_exchange_n(&all_stuck, c, __ATOMIC_RELAXED);
        return;
    }
    mdb_env_close(c->env);
    mem_free(c);
}

static const struct kv_ops cache_ops = {
    .begin = cache_begin,
    .commit = cache_commit,
    .commit_durable = cache_commit,
    .publish = cache_publish,
    .abort = cache_abort,
    .get = cache_get,
    .put = cache_put,
    .reserve = cache_reserve,
    .del = cache_del,
    .cursor_open = cache_cursor_open,
    .cursor_close = cache_cursor_close,
    .cursor_seek = cache_cursor_seek,
    .cursor_next = cache_cursor_next,
    .cursor_prev = cache_cursor_prev,
    .cursor_del = cache_cursor_del,
    .stat = cache_stat,
    .close = cache_close,
};

static enum err metas_verify(const char *path, uint64_t file_bytes, struct buf *why)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s: %s", path, strerror(errno));
    }
    const bool sound = cache_verify_metas(fd, file_bytes);
    close(fd);
    if (!sound) {
        return EXPLAIN(why, ERR_HERE(ERR_CORRUPT), "%s: the file's first pages are damaged, or the file was cut short",
                       path);
    }
    return OK;
}

static enum err file_verify(const struct kv_cache_config *cfg, struct buf *why)
{
    struct stat st;
    struct kv_pages_totals totals;
    if (stat(cfg->path, &st) != 0) {
        return OK; /* LMDB makes it, or says why it cannot */
    }
    if (!S_ISREG(st.st_mode)) {
        return EXPLAIN(why, ERR_HERE(ERR_CORRUPT), "%s: not a regular file", cfg->path);
    }
    if (st.st_size > SMALL_FILE_BYTES) {
        return metas_verify(cfg->path, (uint64_t)st.st_size, why);
    }
    TRY(kv_pages_verify(cfg->path, &(struct kv_pages_config){.stop = cfg->stop}, &totals, why));
    if (totals.findings > 0) {
        return EXPLAIN(why, ERR_HERE(ERR_CORRUPT), "%s: the file's pages are damaged", cfg->path);
    }
    return OK;
}

/* LMDB's table of readers is a second mapped file. No other process needs it, so it loses its name at once: then
 * nobody can damage it. */
static int env_open(struct cache *c, const char *path)
{
    char lock[PATH_MAX];
    struct call x = {.verb = OPEN, .path = path, .flags = MDB_NOSUBDIR | MDB_NOTLS | MDB_NOMETASYNC | MDB_NORDAHEAD};
    snprintf(lock, sizeof(lock), "%s-lock", path);
    (void)mdb_env_set_mapsize(c->env, c->map.bytes); /* these three cannot fail before the file is open */
    (void)mdb_env_set_maxreaders(c->env, READERS_MAX);
    (void)mdb_env_set_assert(c->env, on_assertion);
    (void)unlink(lock);
    (void)call_run(c, &x);
    (void)unlink(lock);
    return x.rc;
}

static enum err dbi_open(struct cache *c)
{
    struct kv_txn *t;
    TRY(call_run(c, &(struct call){.verb = METAS_KEEP}));
    TRY(cache_begin(&c->base, false, &t));
    const int rc = mdb_dbi_open(txn_of(t)->txn, NULL, 0, &c->dbi);
    cache_abort(t);
    return rc == MDB_SUCCESS ? OK : cache_break(c, DAMAGED);
}

static enum err env_start(struct cache *c, const char *path, struct buf *why)
{
    int rc = env_open(c, path);
    if (rc != MDB_SUCCESS) {
        return EXPLAIN(why, rc < 0 ? ERR_HERE(ERR_CORRUPT) : ERR_HERE(ERR_IO), "%s: %s", path, mdb_strerror(rc));
    }
    if (!lmdb_map_find(c->env, &c->map)) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s: %s", path, mdb_strerror(MDB_VERSION_MISMATCH));
    }
    if (fstat(c->map.fd, &c->written) != 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s: %s", path, strerror(errno));
    }
    enum err e = dbi_open(c);
    if (e != OK) {
        return EXPLAIN(why, e, "%s: %s", path, c->broken != NULL ? c->broken : err_text(e));
    }
    return page_tables_start(&c->page_tables, &c->map, PAGE_TABLES_BUDGET_BYTES);
}

enum err kv_cache_open(const struct kv_cache_config *cfg, struct kv **out, struct buf *why)
{
    TRY(file_verify(cfg, why));
    struct cache *c = mem_zalloc(sizeof(*c));
    if (c == NULL || mdb_env_create(&c->env) != MDB_SUCCESS) {
        mem_free(c);
        return ERR_NOMEM;
    }
    c->base.ops = &cache_ops;
    c->map.bytes = lmdb_mappable_bytes(2 * cfg->map_bytes) / 2; /* The heap needs address space too. */
    enum err e = env_start(c, cfg->path, why);
    if (e != OK) {
        cache_close(&c->base);
        return e;
    }
    *out = &c->base;
    return OK;
}
