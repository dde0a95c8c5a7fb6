#include "storage/kv/kv_dry_run.h"

#include <string.h>

#include "proto/base/arena.h"
#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "storage/kv/overlay.h"

#define CHANGES_FIRST 32
#define CHANGES_MAX 16384
#define BYTES_MAX ((size_t)8 << 20)

struct dry_run {
    struct overlay overlay; /* first */
    struct kv store;        /* not the snapshot's: what a dry run misses is no damage of that */
    struct overlay_change *changes;
    size_t capacity;
    struct arena bytes;
};

static struct dry_run *dry_run_of(struct kv_txn *t)
{
    return (struct dry_run *)(void *)t;
}

/* A write needs the key's leaf, and the first page of a large value that it replaces. *out_found: there is a row. */
static enum err place_read(const struct dry_run *d, struct slice key, bool *out_found)
{
    struct slice value;
    const enum err e = kv_get(d->overlay.base, key, &value);
    *out_found = e == OK;
    if (e == OK && value.n > 0) {
        (void)*(const volatile uint8_t *)value.p;
    }
    return e == ERR_NOTFOUND ? OK : e;
}

/* After a delete, LMDB's cursor moves to the next row, which may be in the next leaf. */
static enum err next_row_read(const struct dry_run *d, struct slice key)
{
    SCOPED_CURSOR(c);
    struct slice value;
    TRY(kv_cursor_open(d->overlay.base, &c));
    TRY(kv_cursor_seek(c, key, &key, &value));
    const enum err e = kv_cursor_next(c, &key, &value);
    return e == ERR_NOTFOUND ? OK : e;
}

static enum err change_insert(struct dry_run *d, size_t at)
{
    if (d->overlay.n == d->capacity) {
        const size_t capacity = d->capacity == 0 ? CHANGES_FIRST : 2 * d->capacity;
        struct overlay_change *more = capacity > CHANGES_MAX ? NULL : mem_realloc(d->changes, capacity * sizeof(*more));
        TRY_ALLOC(more);
        d->overlay.changes = d->changes = more;
        d->capacity = capacity;
    }
    memmove(&d->changes[at + 1], &d->changes[at], (d->overlay.n - at) * sizeof(d->changes[0]));
    d->overlay.n++;
    return OK;
}

/* out_value NULL: the row is deleted. */
static enum err change_add(struct dry_run *d, struct slice key, size_t value_n, uint8_t **out_value)
{
    bool changed;
    bool exists;
    const size_t at = overlay_search(d->changes, d->overlay.n, key, &changed);
    if (changed) {
        exists = !d->changes[at].del;
    } else {
        TRY(place_read(d, key, &exists));
    }
    if (out_value == NULL && !exists) {
        return ERR_NOTFOUND;
    }
    if (out_value == NULL && !changed) {
        TRY(next_row_read(d, key));
    }
    uint8_t *bytes = arena_alloc(&d->bytes, key.n + value_n);
    TRY_ALLOC(bytes);
    if (!changed) {
        TRY(change_insert(d, at));
    }
    memcpy(bytes, key.p, key.n);
    d->changes[at] = (struct overlay_change){bytes, (uint32_t)value_n, (uint16_t)key.n, out_value == NULL};
    if (out_value != NULL) {
        *out_value = bytes + key.n;
    }
    return OK;
}

static enum err dry_run_reserve(struct kv_txn *t, struct slice key, size_t value_n, uint8_t **out_p)
{
    return change_add(dry_run_of(t), key, value_n, out_p);
}

static enum err dry_run_put(struct kv_txn *t, struct slice key, struct slice value)
{
    uint8_t *p;
    TRY(dry_run_reserve(t, key, value.n, &p));
    if (value.n > 0) {
        memcpy(p, value.p, value.n);
    }
    return OK;
}

static enum err dry_run_del(struct kv_txn *t, struct slice key)
{
    return change_add(dry_run_of(t), key, 0, NULL);
}

static enum err dry_run_cursor_del(struct kv_cursor *c)
{
    return dry_run_del(c->txn, overlay_cursor_key(c));
}

static void dry_run_abort(struct kv_txn *t)
{
    struct dry_run *d = dry_run_of(t);
    arena_fini(&d->bytes);
    mem_free(d->changes);
    mem_free(d);
}

static const struct kv_ops dry_run_ops = {
    .abort = dry_run_abort,
    .get = overlay_get,
    .load = overlay_load,
    .put = dry_run_put,
    .reserve = dry_run_reserve,
    .del = dry_run_del,
    .cursor_open = overlay_cursor_open,
    .cursor_close = overlay_cursor_close,
    .cursor_seek = overlay_seek,
    .cursor_next = overlay_next,
    .cursor_prev = overlay_prev,
    .cursor_del = dry_run_cursor_del,
    .cursor_prefetch = overlay_prefetch,
    .cursor_within = overlay_within,
};

enum err kv_dry_run_begin(struct kv_txn *snapshot, struct kv_txn **out)
{
    struct dry_run *d = mem_alloc(sizeof(*d));
    TRY_ALLOC(d);
    *d = (struct dry_run){.overlay = {.txn = {&dry_run_ops, &d->store}, .base = snapshot}, .store = {&dry_run_ops}};
    arena_init(&d->bytes, BYTES_MAX);
    *out = &d->overlay.txn;
    return OK;
}
