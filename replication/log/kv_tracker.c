#include "replication/log/kv_tracker.h"

#include <string.h>

#include "proto/base/assert.h"
#include "proto/base/mem.h"

struct tracker_cursor {
    struct kv_cursor cursor; /* first */
    struct kv_cursor *inner;
    struct kv_tracker *tracker;
    uint8_t at[KV_KEY_BYTES_MAX];
    size_t at_n;
    size_t value_n;
};

static struct kv_tracker *tracker_of(struct kv_txn *t)
{
    return (struct kv_tracker *)(void *)t;
}

static struct tracker_cursor *cursor_of(struct kv_cursor *c)
{
    return (struct tracker_cursor *)(void *)c;
}

static enum err notify_write(struct kv_tracker *s, struct slice key, size_t old_bytes, size_t new_bytes)
{
    const struct kv_write w = {.txn = s->inner, .key = key, .old_bytes = old_bytes, .new_bytes = new_bytes};
    return s->wrote(s->ctx, &w);
}

static enum err tracker_get(struct kv_txn *t, struct slice key, struct slice *out)
{
    return kv_get(tracker_of(t)->inner, key, out);
}

static enum err tracker_put(struct kv_txn *t, struct slice key, struct slice value)
{
    TRY(notify_write(tracker_of(t), key, KV_WRITE_UNKNOWN, value.n));
    return kv_put(tracker_of(t)->inner, key, value);
}

static enum err tracker_reserve(struct kv_txn *t, struct slice key, size_t n, uint8_t **out)
{
    TRY(notify_write(tracker_of(t), key, KV_WRITE_UNKNOWN, n));
    return kv_reserve(tracker_of(t)->inner, key, n, out);
}

static enum err tracker_del(struct kv_txn *t, struct slice key)
{
    TRY(notify_write(tracker_of(t), key, KV_WRITE_UNKNOWN, KV_WRITE_NO_ROW));
    return kv_del(tracker_of(t)->inner, key);
}

static enum err tracker_cursor_open(struct kv_txn *t, struct kv_cursor **out)
{
    struct tracker_cursor *c = mem_alloc(sizeof(*c));
    TRY_ALLOC(c);
    enum err e = kv_cursor_open(tracker_of(t)->inner, &c->inner);
    if (e != OK) {
        mem_free(c);
        return e;
    }
    c->cursor.ops = t->ops;
    c->cursor.txn = t;
    c->tracker = tracker_of(t);
    c->at_n = 0;
    *out = &c->cursor;
    return OK;
}

static void tracker_cursor_close(struct kv_cursor *cursor)
{
    kv_cursor_close(cursor_of(cursor)->inner);
    mem_free(cursor_of(cursor));
}

/* Remembers the cursor's row, which a deletion does not name. */
static enum err remember_row(struct tracker_cursor *c, enum err e, const struct slice *key, const struct slice *value)
{
    c->at_n = 0;
    if (e != OK) {
        return e;
    }
    ASSERT(key->n <= sizeof(c->at));
    memcpy(c->at, key->p, key->n);
    c->at_n = key->n;
    c->value_n = value->n;
    return OK;
}

static enum err tracker_seek(struct kv_cursor *cursor, struct slice key, struct slice *out_key, struct slice *out_value)
{
    struct tracker_cursor *c = cursor_of(cursor);
    return remember_row(c, kv_cursor_seek(c->inner, key, out_key, out_value), out_key, out_value);
}

static enum err tracker_next(struct kv_cursor *cursor, struct slice *out_key, struct slice *out_value)
{
    struct tracker_cursor *c = cursor_of(cursor);
    return remember_row(c, kv_cursor_next(c->inner, out_key, out_value), out_key, out_value);
}

static enum err tracker_prev(struct kv_cursor *cursor, struct slice *out_key, struct slice *out_value)
{
    struct tracker_cursor *c = cursor_of(cursor);
    return remember_row(c, kv_cursor_prev(c->inner, out_key, out_value), out_key, out_value);
}

static enum err tracker_cursor_del(struct kv_cursor *cursor)
{
    struct tracker_cursor *c = cursor_of(cursor);
    if (c->at_n > 0) {
        TRY(notify_write(c->tracker, slice_make(c->at, c->at_n), c->value_n, KV_WRITE_NO_ROW));
    }
    return kv_cursor_del(c->inner);
}

static void tracker_within(struct kv_cursor *cursor, struct slice prefix)
{
    kv_cursor_within(cursor_of(cursor)->inner, prefix);
}

static const struct kv_ops tracker_ops = {
    .get = tracker_get,
    .put = tracker_put,
    .reserve = tracker_reserve,
    .del = tracker_del,
    .cursor_open = tracker_cursor_open,
    .cursor_close = tracker_cursor_close,
    .cursor_seek = tracker_seek,
    .cursor_next = tracker_next,
    .cursor_prev = tracker_prev,
    .cursor_del = tracker_cursor_del,
    .cursor_within = tracker_within,
};

struct kv_txn *kv_tracker_init(struct kv_tracker *s, struct kv_txn *inner, kv_tracker_wrote *wrote, void *ctx)
{
    s->txn.ops = &tracker_ops;
    s->txn.kv = inner->kv;
    s->inner = inner;
    s->wrote = wrote;
    s->ctx = ctx;
    return &s->txn;
}
