#include "storage/node/scrub/frozen_view.h"

#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "replication/log/kv_checked_watch.h"
#include "storage/node/scrub/old_rows.h"

struct frozen_view {
    struct kv_txn txn;
    struct kv
        store; /* That of `txn`. It is not the checked store, whose functions would mistake `txn` for their own. */
    struct kv *kv;
    struct overlay overlay; /* Its base is NULL while the view is suspended. */
    struct old_rows old;
    struct list cursors;
    bool met_damage;
};

enum frozen_place { FROZEN_NEW, FROZEN_AT_ROW, FROZEN_PAST_END };

struct frozen_cursor {
    struct kv_cursor base;
    struct list link;
    struct kv_cursor *inner; /* Of the overlay. NULL: the cursor has not been used in this real transaction. */
    struct slice within;
    enum frozen_place place;
    struct slice key; /* Of the current row. It points to `saved` while `inner` is NULL. */
    uint8_t saved[KV_KEY_BYTES_MAX];
};

static struct frozen_view *frozen_view_of(struct kv_txn *t)
{
    return (struct frozen_view *)(void *)t;
}

static struct frozen_cursor *frozen_cursor_of(struct kv_cursor *c)
{
    return (struct frozen_cursor *)(void *)c;
}

static enum err frozen_result(struct frozen_view *f, enum err e)
{
    f->met_damage = f->met_damage || e == ERR_CORRUPT;
    return e;
}

static enum err frozen_get(struct kv_txn *t, struct slice key, struct slice *out_value)
{
    struct frozen_view *f = frozen_view_of(t);
    return frozen_result(f, kv_get(&f->overlay.txn, key, out_value));
}

/* --- cursors --- */

static enum err frozen_cursor_open(struct kv_txn *t, struct kv_cursor **out)
{
    struct frozen_cursor *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    c->base = (struct kv_cursor){.ops = t->ops, .txn = t};
    list_init(&c->link);
    list_push_back(&frozen_view_of(t)->cursors, &c->link);
    *out = &c->base;
    return OK;
}

static void cursor_detach(struct frozen_cursor *c)
{
    if (c->inner == NULL) {
        return;
    }
    if (c->place == FROZEN_AT_ROW) {
        c->key.p = memmove(c->saved, c->key.p, c->key.n);
    }
    kv_cursor_close(c->inner);
    c->inner = NULL;
}

static void frozen_cursor_close(struct kv_cursor *base)
{
    struct frozen_cursor *c = frozen_cursor_of(base);
    if (c->inner != NULL) {
        kv_cursor_close(c->inner);
    }
    list_remove(&c->link);
    mem_free(c);
}

static enum err cursor_attach(struct frozen_cursor *c)
{
    if (c->inner == NULL) {
        TRY(kv_cursor_open(&frozen_view_of(c->base.txn)->overlay.txn, &c->inner));
        kv_cursor_within(c->inner, c->within);
    }
    return OK;
}

static enum err cursor_arrive(struct frozen_cursor *c, enum err e, const struct slice *key)
{
    c->place = e == OK ? FROZEN_AT_ROW : FROZEN_PAST_END;
    if (e == OK) {
        c->key = *key;
    }
    return frozen_result(frozen_view_of(c->base.txn), e);
}

static enum err frozen_seek(struct kv_cursor *base, struct slice key, struct slice *out_key, struct slice *out_value)
{
    struct frozen_cursor *c = frozen_cursor_of(base);
    TRY(cursor_attach(c));
    return cursor_arrive(c, kv_cursor_seek(c->inner, key, out_key, out_value), out_key);
}

static enum err frozen_next(struct kv_cursor *base, struct slice *out_key, struct slice *out_value)
{
    struct frozen_cursor *c = frozen_cursor_of(base);
    if (c->inner == NULL && c->place == FROZEN_PAST_END) {
        return ERR_NOTFOUND;
    }
    if (c->inner == NULL && c->place == FROZEN_AT_ROW) {
        const struct slice last = c->key;
        TRY(frozen_seek(base, last, out_key, out_value));
        if (!slice_eq(*out_key, last)) {
            return OK; /* The last row was another replica's, and has been deleted. */
        }
    }
    TRY(cursor_attach(c));
    return cursor_arrive(c, kv_cursor_next(c->inner, out_key, out_value), out_key);
}

/* A new cursor steps back from the end, so only one that stood at a row has to find its place again. */
static enum err frozen_prev(struct kv_cursor *base, struct slice *out_key, struct slice *out_value)
{
    struct frozen_cursor *c = frozen_cursor_of(base);
    if (c->inner == NULL && c->place == FROZEN_AT_ROW) {
        const enum err e = frozen_seek(base, c->key, out_key, out_value);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    TRY(cursor_attach(c));
    const enum err e = cursor_arrive(c, kv_cursor_prev(c->inner, out_key, out_value), out_key);
    if (e == ERR_NOTFOUND) {
        c->place = FROZEN_NEW;
    }
    return e;
}

static void frozen_prefetch(struct kv_cursor *base, size_t pairs)
{
    if (frozen_cursor_of(base)->inner != NULL) {
        kv_cursor_prefetch(frozen_cursor_of(base)->inner, pairs);
    }
}

static void frozen_within(struct kv_cursor *base, struct slice prefix)
{
    struct frozen_cursor *c = frozen_cursor_of(base);
    c->within = prefix;
    if (c->inner != NULL) {
        kv_cursor_within(c->inner, prefix);
    }
}

/* --- the view --- */

static const struct kv_ops frozen_ops = {
    .get = frozen_get,
    .cursor_open = frozen_cursor_open,
    .cursor_close = frozen_cursor_close,
    .cursor_seek = frozen_seek,
    .cursor_next = frozen_next,
    .cursor_prev = frozen_prev,
    .cursor_prefetch = frozen_prefetch,
    .cursor_within = frozen_within,
};

static const struct kv_ops frozen_overlay_ops = {
    .get = overlay_get,
    .cursor_open = overlay_cursor_open,
    .cursor_close = overlay_cursor_close,
    .cursor_seek = overlay_seek,
    .cursor_next = overlay_next,
    .cursor_prev = overlay_prev,
    .cursor_prefetch = overlay_prefetch,
    .cursor_within = overlay_within,
};

enum err frozen_view_open(struct kv *kv, uint32_t replica, size_t bytes_max, struct frozen_view **out)
{
    struct frozen_view *f = mem_zalloc(sizeof(*f));
    TRY_ALLOC(f);
    f->store.ops = &frozen_ops;
    f->txn = (struct kv_txn){.ops = &frozen_ops, .kv = &f->store};
    f->overlay.txn = (struct kv_txn){.ops = &frozen_overlay_ops, .kv = &f->store};
    f->kv = kv;
    list_init(&f->cursors);
    old_rows_init(&f->old, bytes_max);
    kv_watch_begin(kv, &(struct kv_watch){.replica = replica, .before_write = old_rows_report, .ctx = &f->old});
    *out = f;
    return OK;
}

void frozen_view_close(struct frozen_view *f)
{
    if (f != NULL) {
        frozen_view_suspend(f);
        kv_watch_end(f->kv);
        old_rows_fini(&f->old);
        mem_free(f);
    }
}

struct kv_txn *frozen_view_txn(struct frozen_view *f)
{
    return &f->txn;
}

void frozen_view_suspend(struct frozen_view *f)
{
    LIST_FOREACH (it, &f->cursors) {
        cursor_detach(LIST_ENTRY(it, struct frozen_cursor, link));
    }
    if (f->overlay.base != NULL) {
        kv_abort(f->overlay.base);
        f->overlay.base = NULL;
    }
}

/* A row is reported before its commit. So the rows that are collected after the transaction has begun include all that
 * differ in it. Rows of later commits do no harm, since the transaction has their old values too. */
enum err frozen_view_resume(struct frozen_view *f)
{
    if (!kv_watch_is_active(f->kv)) {
        return ERR_LOCKED;
    }
    TRY(kv_begin(f->kv, false, &f->overlay.base));
    return old_rows_collect(&f->old, &f->overlay);
}

bool frozen_view_met_damage(const struct frozen_view *f)
{
    return f->met_damage;
}
