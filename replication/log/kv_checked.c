#include "replication/log/kv_checked.h"

#include "proto/base/kv_load.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "replication/log/kv_checked_run.h"
#include "replication/log/rows.h"

#define CORRECTIONS_MAX 64 /* of the volume's own rows, at one start */

static struct kv_checked *store_of(struct kv *kv)
{
    return (struct kv_checked *)(void *)kv;
}

/* --- how far rows have checksums: the row 0 'K' has the first key without, or nothing when all have them --- */

static enum err progress_get(struct checked_txn *t)
{
    const struct repl_key k = key_head(0, 'K');
    struct stored_row r = {.key = repl_key_slice(&k)};
    bool found;
    t->upto.n = 0;
    TRY(row_optional(kv_get(t->inner, r.key, &r.bytes), &found));
    if (!found) {
        return OK;
    }
    if (!row_is_sound(&r) || r.bytes.n > KV_KEY_BYTES_MAX + ROW_TRAILER_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    t->upto.n = (uint16_t)(r.bytes.n - ROW_TRAILER_BYTES);
    memcpy(t->upto.b, r.bytes.p, t->upto.n);
    t->all = t->upto.n == 0;
    return OK;
}

static enum err progress_put(struct kv_txn *inner, struct slice upto)
{
    const struct repl_key k = key_head(0, 'K');
    uint8_t row[KV_KEY_BYTES_MAX + ROW_TRAILER_BYTES];
    memcpy(row, upto.p, upto.n);
    row_trailer_make(row + upto.n, repl_key_slice(&k), upto);
    return kv_put(inner, repl_key_slice(&k), slice_make(row, upto.n + ROW_TRAILER_BYTES));
}

/* --- transactions --- */

/* Returns the wrapped one. */
static struct kv_txn *txn_free(struct kv_txn *base)
{
    struct checked_txn *t = checked_txn_of(base);
    struct kv_txn *inner = t->inner;
    if (t->own != NULL) {
        kv_cursor_close(t->own);
    }
    mem_free(t);
    return inner;
}

static void checked_abort(struct kv_txn *base)
{
    struct checked_txn *t = checked_txn_of(base);
    if (t->write) {
        t->store->pending.value = NULL;
        checked_watch_set_writing(t->store, false);
    }
    kv_abort(txn_free(base));
}

/* complete: as it was before `inner` began. */
static enum err txn_wrap(struct kv_checked *s, struct kv_txn *inner, bool write, bool complete, struct kv_txn **out)
{
    struct checked_txn *t = mem_alloc(sizeof(*t));
    if (t == NULL) {
        kv_abort(inner);
        return ERR_NOMEM;
    }
    memset(t, 0, offsetof(struct checked_txn, upto));
    t->base = (struct kv_txn){.ops = s->base.ops, .kv = &s->base};
    t->inner = inner;
    t->store = s;
    t->write = write;
    t->all = complete;
    if (write) {
        checked_watch_set_writing(s, true);
    }
    enum err e = complete ? OK : progress_get(t);
    if (e != OK) {
        checked_abort(&t->base);
        return e;
    }
    kv_check_keys(inner, (struct kv_key_check){checked_key_check, t});
    *out = &t->base;
    return OK;
}

bool kv_checked_is_complete(struct kv *kv)
{
    return kv_checked_of(kv) != NULL && __atomic_load_n(&store_of(kv)->complete, __ATOMIC_ACQUIRE);
}

static enum err checked_begin(struct kv *kv, bool write, struct kv_txn **out)
{
    const bool complete = kv_checked_is_complete(kv);
    struct kv_txn *inner;
    TRY(kv_begin(store_of(kv)->inner, write, &inner));
    return txn_wrap(store_of(kv), inner, write, complete, out);
}

static enum err checked_begin_since(struct kv *kv, uint64_t commit, struct kv_txn **out)
{
    const bool complete = kv_checked_is_complete(kv);
    struct kv_txn *inner;
    TRY(kv_begin_since(store_of(kv)->inner, commit, &inner));
    return txn_wrap(store_of(kv), inner, false, complete, out);
}

static enum err commit_by(struct kv_txn *base, enum err (*commit)(struct kv_txn *t))
{
    struct checked_txn *t = checked_txn_of(base);
    if (t->failed) {
        checked_abort(base);
        return ERR_HERE(ERR_CORRUPT);
    }
    if (!t->write) {
        return commit(txn_free(base));
    }
    struct kv_checked *s = t->store;
    (void)kv_checked_take_change(s);
    const enum err e = commit(txn_free(base));
    checked_watch_set_writing(s, false);
    return e;
}

static enum err checked_commit(struct kv_txn *t)
{
    return commit_by(t, kv_commit);
}

static enum err checked_commit_durable(struct kv_txn *t)
{
    return commit_by(t, kv_commit_durable);
}

static enum err checked_commit_deferred(struct kv_txn *t)
{
    return commit_by(t, kv_commit_deferred);
}

static void checked_load(struct kv_txn *t, const struct kv_load *load)
{
    kv_load(checked_txn_of(t)->inner, load);
}

/* --- the store --- */

static void checked_publish(struct kv *kv)
{
    kv_publish(store_of(kv)->inner);
}

static uint64_t checked_last_commit(struct kv *kv)
{
    return kv_last_commit(store_of(kv)->inner);
}

void kv_checked_on_damage(struct kv *kv, void (*wake)(void *ctx), void *ctx)
{
    damage_on_new(&store_of(kv)->damage, wake, ctx);
}

static void checked_stat(struct kv *kv, struct kv_stat *out)
{
    kv_stat(store_of(kv)->inner, out);
}

void kv_checked_free(struct kv *kv)
{
    damage_list_fini(&store_of(kv)->damage);
    pthread_mutex_destroy(&store_of(kv)->watch.lock);
    mem_free(kv);
}

static void checked_close(struct kv *kv)
{
    kv_close(store_of(kv)->inner);
    kv_checked_free(kv);
}

static const struct kv_ops checked_ops = {
    .begin = checked_begin,
    .begin_since = checked_begin_since,
    .commit = checked_commit,
    .commit_durable = checked_commit_durable,
    .commit_deferred = checked_commit_deferred,
    .publish = checked_publish,
    .last_commit = checked_last_commit,
    .abort = checked_abort,
    .get = checked_get,
    .load = checked_load,
    .put = checked_put,
    .reserve = checked_reserve,
    .del = checked_del,
    .cursor_open = checked_cursor_open,
    .cursor_close = checked_cursor_close,
    .cursor_seek = checked_seek,
    .cursor_next = checked_next,
    .cursor_prev = checked_prev,
    .cursor_del = checked_cursor_del,
    .cursor_prefetch = checked_prefetch,
    .cursor_within = checked_within,
    .stat = checked_stat,
    .close = checked_close,
};

/* --- opening --- */

/* The volume's own rows get their checksums in one commit, so one sound trailer says that all should have one. Such a
 * row has at most nine bytes of key, which tells it when its replica's number is damaged. */
static enum err own_rows_check(struct kv_checked *s, struct checked_finding *f)
{
    struct stored_row r;
    struct slice before = slice_make("", 1);
    bool more;
    SCOPED_TXN(t);
    SCOPED_CURSOR(c);
    f->key.n = 0;
    TRY(kv_begin(s->inner, false, &t));
    TRY(kv_cursor_open(t, &c));
    TRY(row_optional(kv_cursor_next(c, &r.key, &r.bytes), &more));
    while (more && r.key.n >= KEY_HEAD_BYTES && r.key.n <= KEY_HEAD_BYTES + 4) {
        if (row_is_sound(&r)) {
            s->begun = true;
        } else if (f->key.n == 0 && r.bytes.n <= KV_CHUNK_BYTES && !key_under(r.key, 0, 'H') && r.key.p[4] != 'M') {
            damage_key_set(&f->key, r.key);
            damage_key_set(&f->near, before);
            buf_reset(&f->bytes);
            TRY(buf_append_slice(&f->bytes, r.bytes));
        }
        before = r.key;
        TRY(row_optional(kv_cursor_next(c, &r.key, &r.bytes), &more));
        more = more && !key_under(before, 0, 'V'); /* the last of them */
    }
    return OK;
}

static enum err own_rows_correct(struct kv_checked *s)
{
    SCOPED(checked_finding_fini) struct checked_finding f = {.disorder = false};
    buf_init(&f.bytes, ROW_BYTES_MAX);
    for (size_t i = 0; i < CORRECTIONS_MAX; i++) {
        TRY(own_rows_check(s, &f));
        if (!s->begun || f.key.n == 0) {
            return OK;
        }
        TRY(row_required(kv_checked_correct(s, &f)));
        log_warn("replica.repaired", "a single-bit error in a metadata row of this node's store was corrected");
    }
    return ERR_HERE(ERR_CORRUPT);
}

static enum err store_load(struct kv_checked *s)
{
    SCOPED_TXN(t);
    TRY(own_rows_correct(s));
    TRY(kv_begin(&s->base, false, &t));
    s->complete = checked_txn_of(t)->all;
    if (s->begun == (s->complete || checked_txn_of(t)->upto.n > 0)) {
        return OK;
    }
    return ERR_HERE(ERR_CORRUPT);
}

enum err kv_checked_open(struct kv *inner, struct kv **out)
{
    struct kv_checked *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->base.ops = &checked_ops;
    s->inner = inner;
    damage_list_init(&s->damage);
    pthread_mutex_init(&s->watch.lock, NULL);
    enum err e = store_load(s);
    if (e != OK) {
        kv_checked_free(&s->base);
        return e;
    }
    *out = &s->base;
    return OK;
}

/* --- adding checksums --- */

/* The cursor stands at r, and then at the row behind it. */
static enum err convert_row(struct checked_txn *t, struct kv_cursor *c, struct stored_row *r, struct buf *scratch)
{
    struct damage_key copy;
    uint8_t *p;
    if (r->key.n < KEY_HEAD_BYTES || r->key.n > KV_KEY_BYTES_MAX || r->bytes.n > ROW_BYTES_MAX - ROW_TRAILER_BYTES) {
        return checked_fail(t, DAMAGE_STRUCTURE, r->key, r->key);
    }
    damage_key_set(&copy, r->key);
    const struct slice key = damage_key_slice(&copy);
    if (!row_is_chunk(key)) {
        buf_reset(scratch);
        TRY(buf_append_slice(scratch, r->bytes));
        TRY(kv_cursor_reserve(c, key, scratch->len + ROW_TRAILER_BYTES, &p));
        if (scratch->len > 0) {
            memcpy(p, buf_slice(scratch).p, scratch->len);
        }
        row_trailer_make(p + scratch->len, key, buf_slice(scratch));
        TRY(row_required(kv_cursor_seek(c, key, &r->key, &r->bytes)));
    }
    TRY(kv_cursor_next(c, &r->key, &r->bytes));
    if (slice_cmp(key, r->key) < 0) {
        return OK;
    }
    return checked_fail(t, DAMAGE_ROW, key, r->key);
}

struct conversion {
    size_t rows_max;
    bool (*may)(void *ctx, uint32_t replica);
    void *ctx;
};

/* Moves t->upto on. It is empty when no row is left. */
static enum err convert_rows(struct checked_txn *t, const struct conversion *x)
{
    struct stored_row r;
    bool more;
    SCOPED_BUF(scratch, ROW_BYTES_MAX);
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t->inner, &c));
    const struct slice from = t->store->begun ? damage_key_slice(&t->upto) : slice_make("", 1);
    TRY(row_optional(kv_cursor_seek(c, from, &r.key, &r.bytes), &more));
    const uint32_t replica = more && t->store->begun ? get_be32(r.key.p) : 0;
    if (replica != 0 && !x->may(x->ctx, replica)) {
        return ERR_LOCKED;
    }
    for (size_t n = 0; more && get_be32(r.key.p) == replica && (n < x->rows_max || replica == 0); n++) {
        TRY(row_optional(convert_row(t, c, &r, &scratch), &more));
    }
    damage_key_set(&t->upto, more ? r.key : slice_make("", 0));
    return OK;
}

enum err kv_checked_convert(struct kv_checked *s, size_t rows_max, bool (*may)(void *ctx, uint32_t replica), void *ctx)
{
    SCOPED_TXN(base);
    if (s->complete) {
        return OK;
    }
    TRY(kv_begin(&s->base, true, &base));
    struct checked_txn *t = checked_txn_of(base);
    TRY(convert_rows(t, &(struct conversion){rows_max, may, ctx}));
    TRY(progress_put(t->inner, damage_key_slice(&t->upto)));
    const bool complete = t->upto.n == 0;
    TRY(kv_commit(kv_txn_take(&base))); /* visible at once: readers that find `complete` do not look at the row */
    s->begun = true;
    __atomic_store_n(&s->complete, complete, __ATOMIC_RELEASE);
    return OK;
}

static enum err has_rows(struct kv *kv, bool *out)
{
    struct stored_row r;
    SCOPED_TXN(t);
    SCOPED_CURSOR(c);
    TRY(kv_begin(kv, false, &t));
    TRY(kv_cursor_open(t, &c));
    return row_optional(kv_cursor_next(c, &r.key, &r.bytes), out);
}

enum err kv_checked_start(struct kv *kv)
{
    bool any = true;
    TRY(has_rows(store_of(kv)->inner, &any));
    if (any) {
        return OK;
    }
    return kv_checked_convert(store_of(kv), 0, NULL, NULL);
}

/* --- ctl check --- */

/* Moves from a chunk to the last row before the replica's next letter. That row may be one of the next letter whose key
 * is damaged. */
static enum err chunks_skip(struct kv_cursor *c, struct stored_row *io)
{
    const struct repl_key after = key_head(get_be32(io->key.p), 'B' + 1);
    const struct slice chunk = io->key;
    TRY(row_before(c, &after, &io->key, &io->bytes));
    if (slice_cmp(io->key, chunk) < 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err kv_checked_verify_part(struct kv *kv, const struct kv_checked_scan *scan)
{
    struct stored_row r;
    struct slice before = slice_make("", 0);
    bool more;
    SCOPED_TXN(t);
    SCOPED_CURSOR(c);
    TRY(kv_begin(kv, false, &t));
    TRY(kv_cursor_open(checked_txn_of(t)->inner, &c));
    TRY(row_optional(scan->prefix.n > 0 ? kv_cursor_seek(c, scan->prefix, &r.key, &r.bytes)
                                        : kv_cursor_next(c, &r.key, &r.bytes),
                     &more));
    while (more && slice_eq(slice_sub(r.key, 0, scan->prefix.n), scan->prefix)) {
        if (scan->skips_chunks && row_is_chunk(r.key)) {
            TRY(chunks_skip(c, &r));
        }
        if ((checked_has_trailer(checked_txn_of(t), r.key) && !row_is_sound(&r)) || slice_cmp(before, r.key) >= 0) {
            scan->found(scan->ctx, r.key);
        }
        if (scan->progress != NULL) {
            scan->progress(scan->ctx, r.key.n + r.bytes.n);
        }
        before = r.key;
        TRY(row_optional(kv_cursor_next(c, &r.key, &r.bytes), &more));
    }
    return OK;
}

enum err kv_checked_verify(struct kv *kv, void (*found)(void *ctx, struct slice key), void *ctx)
{
    return kv_checked_verify_part(kv, &(struct kv_checked_scan){.prefix = slice_str(""), .found = found, .ctx = ctx});
}
