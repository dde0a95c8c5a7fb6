/* A cursor merges the rows of the base with the changes. A change replaces the base's row of the same key.
 *
 * A damaged key leads a search of the base astray, and the caller finds that out by checking the rows beside the place
 * (replication/log/kv_checked.h). A change must not come between them and the caller. So a row of the base whose key
 * fails the caller's check is given before any change, and no change replaces it. */
#include "storage/kv/overlay.h"

#include "proto/base/kv_load.h"
#include "proto/base/mem.h"
#include "storage/kv/key_order.h"

enum way { BACKWARD = -1, FORWARD = 1 };

enum place { PLACE_NEW, PLACE_ROW, PLACE_PAST_END };

/* Where the base's cursor stands, seen from the merged row. */
enum base_side {
    BASE_BEHIND = BACKWARD, /* at the last row before it */
    BASE_AT = 0,            /* at its key */
    BASE_AHEAD = FORWARD,   /* at the first row after it */
    BASE_UNSOUGHT,
};

struct overlay_cursor {
    struct kv_cursor cursor;
    struct kv_cursor *base;
    enum place place;
    struct slice key;
    size_t before; /* changes before the row, */
    size_t upto;   /* and with its own, if it is one, */
    size_t n;      /* when there were so many in all */
    enum base_side side;
    bool has_base; /* false: there is no row on that side */
    bool is_sound; /* the key of the base's row has passed the check */
    struct slice base_key;
    struct slice base_value;
};

static const struct overlay *overlay_of(const struct kv_txn *t)
{
    return (const struct overlay *)(const void *)t;
}

static struct overlay_cursor *overlay_cursor_of(struct kv_cursor *c)
{
    return (struct overlay_cursor *)(void *)c;
}

static struct slice value_of(const struct overlay_change *c)
{
    return slice_make(c->key + c->key_n, c->value_n);
}

size_t overlay_search(const struct overlay_change *changes, size_t n, struct slice key, bool *out_found)
{
    size_t from = 0;
    while (from < n) {
        const size_t middle = from + (n - from) / 2;
        const int order = key_order(overlay_key(&changes[middle]), key);
        if (order == 0) {
            *out_found = true;
            return middle;
        }
        if (order < 0) {
            from = middle + 1;
        } else {
            n = middle;
        }
    }
    *out_found = false;
    return from;
}

void overlay_check_keys(struct kv_txn *t, struct kv_key_check check)
{
    ((struct overlay *)(void *)t)->check = check;
}

enum err overlay_get(struct kv_txn *t, struct slice key, struct slice *out_value)
{
    const struct overlay *o = overlay_of(t);
    bool found;
    const size_t at = overlay_search(o->changes, o->n, key, &found);
    if (!found) {
        return kv_get(o->base, key, out_value);
    }
    if (o->changes[at].del) {
        return ERR_NOTFOUND;
    }
    *out_value = value_of(&o->changes[at]);
    return OK;
}

void overlay_load(struct kv_txn *t, const struct kv_load *load)
{
    kv_load(overlay_of(t)->base, load);
}

/* --- the base's cursor --- */

static enum err base_moved(struct overlay_cursor *c, enum way side, enum err e)
{
    c->side = (enum base_side)side;
    c->has_base = e == OK;
    c->is_sound = false;
    return e == ERR_NOTFOUND ? OK : e;
}

static enum err base_seek(struct overlay_cursor *c, struct slice key)
{
    return base_moved(c, FORWARD, kv_cursor_seek(c->base, key, &c->base_key, &c->base_value));
}

static struct slice key_before_all(void)
{
    return slice_make("", 1);
}

/* To the nearest row on that side of the merged one. */
static enum err base_turn(struct overlay_cursor *c, enum way way)
{
    if (c->side == (enum base_side)way) {
        return OK;
    }
    if (way == BACKWARD) {
        return base_moved(c, way, kv_cursor_prev(c->base, &c->base_key, &c->base_value));
    }
    if (!c->has_base) {
        return base_seek(c, key_before_all());
    }
    return base_moved(c, way, kv_cursor_next(c->base, &c->base_key, &c->base_value));
}

static enum err base_check(struct overlay_cursor *c, struct slice from, enum way way)
{
    const struct kv_key_check *check = &overlay_of(c->cursor.txn)->check;
    if (c->is_sound || check->run == NULL) {
        c->is_sound = true;
        return OK;
    }
    const enum err e =
        check->run(check->ctx, &(struct kv_reached){c->base, from, way, c->base_key, c->base_value}, &c->is_sound);
    if (e != OK) { /* the next step goes on behind that row */
        c->side = BASE_AT;
        c->place = PLACE_ROW;
        c->key = c->base_key;
    }
    return e;
}

/* Seeks the key of a change that a seek has given without the base. The caller has checked no rows beside it, and a
 * step on that way will not show it the row on the other side. *out_misled: that row, at which the base's cursor then
 * stands, is damaged. */
static enum err base_seek_late(struct overlay_cursor *c, enum way way, bool *out_misled)
{
    *out_misled = false;
    TRY(base_seek(c, c->key));
    if (c->has_base && slice_eq(c->base_key, c->key)) {
        c->side = BASE_AT;
    } else {
        TRY(base_turn(c, -way));
    }
    if (!c->has_base) {
        return OK;
    }
    TRY(base_check(c, c->key, -way));
    *out_misled = !c->is_sound;
    return OK;
}

/* --- merging --- */

/* Finds the key's place among the changes. Most keys that one cursor seeks lie between the same two. */
static void changes_seek(struct overlay_cursor *c, struct slice key)
{
    const struct overlay *o = overlay_of(c->cursor.txn);
    bool found = false;
    if ((c->before > 0 && key_order(overlay_key(&o->changes[c->before - 1]), key) >= 0) ||
        (c->before < o->n && key_order(overlay_key(&o->changes[c->before]), key) <= 0)) {
        c->before = overlay_search(o->changes, o->n, key, &found);
    }
    c->upto = c->before + found;
    c->n = o->n;
}

static enum err arrive(struct overlay_cursor *c, struct slice key, struct slice value, struct slice *out_key,
                       struct slice *out_value)
{
    c->place = PLACE_ROW;
    c->key = key;
    *out_key = key;
    *out_value = value;
    return OK;
}

/* *out: below 0 the change comes first on that way, above 0 the base's row, and with 0 they have the same key. */
static enum err first_of(struct overlay_cursor *c, const struct overlay_change *change, enum way way, int *out)
{
    if (!c->has_base) {
        *out = -1;
        return OK;
    }
    *out = key_order(overlay_key(change), c->base_key) * way;
    if (*out <= 0) {
        TRY(base_check(c, overlay_key(change), way));
        *out = c->is_sound ? *out : 1;
    }
    return OK;
}

/* The base's cursor stands on that side, and `at` changes lie before the place from which the next row is sought. */
static enum err merge(struct overlay_cursor *c, enum way way, size_t at, struct slice *out_key, struct slice *out_value)
{
    const struct overlay *o = overlay_of(c->cursor.txn);
    for (; way == FORWARD ? at < o->n : at > 0; at += (size_t)way) {
        const size_t i = way == FORWARD ? at : at - 1;
        const struct overlay_change *change = &o->changes[i];
        int first;
        TRY(first_of(c, change, way, &first));
        if (first > 0) {
            break;
        }
        if (first == 0) {
            c->side = BASE_AT;
        }
        if (!change->del) {
            c->before = i;
            c->upto = i + 1;
            return arrive(c, overlay_key(change), value_of(change), out_key, out_value);
        }
        TRY(base_turn(c, way));
    }
    c->before = c->upto = at;
    if (!c->has_base) {
        c->place = PLACE_PAST_END;
        return ERR_NOTFOUND;
    }
    c->side = BASE_AT;
    return arrive(c, c->base_key, c->base_value, out_key, out_value);
}

enum err overlay_seek(struct kv_cursor *cursor, struct slice key, struct slice *out_key, struct slice *out_value)
{
    struct overlay_cursor *c = overlay_cursor_of(cursor);
    const struct overlay_change *changes = overlay_of(cursor->txn)->changes;
    changes_seek(c, key);
    if (c->upto > c->before && !changes[c->before].del) {
        c->side = BASE_UNSOUGHT;
        return arrive(c, overlay_key(&changes[c->before]), value_of(&changes[c->before]), out_key, out_value);
    }
    TRY(base_seek(c, key));
    return merge(c, FORWARD, c->before, out_key, out_value);
}

static enum err step(struct overlay_cursor *c, enum way way, struct slice *out_key, struct slice *out_value)
{
    const struct overlay *o = overlay_of(c->cursor.txn);
    if (c->place != PLACE_ROW) {
        c->before = c->upto = c->n = o->n;
    } else if (c->n != o->n) {
        changes_seek(c, c->key);
    }
    bool misled = false;
    if (c->side == BASE_UNSOUGHT) {
        TRY(base_seek_late(c, way, &misled));
    }
    if (misled) {
        c->side = BASE_AT;
        return arrive(c, c->base_key, c->base_value, out_key, out_value);
    }
    TRY(base_turn(c, way));
    return merge(c, way, way == FORWARD ? c->upto : c->before, out_key, out_value);
}

/* Not inlined, which keeps a step of a scan short. */
__attribute__((noinline)) static enum err step_forward(struct overlay_cursor *c, struct slice *out_key,
                                                       struct slice *out_value)
{
    if (c->place == PLACE_NEW) {
        return overlay_seek(&c->cursor, key_before_all(), out_key, out_value);
    }
    if (c->place == PLACE_PAST_END) {
        return ERR_NOTFOUND;
    }
    return step(c, FORWARD, out_key, out_value);
}

enum err overlay_next(struct kv_cursor *cursor, struct slice *out_key, struct slice *out_value)
{
    struct overlay_cursor *c = overlay_cursor_of(cursor);
    const struct overlay *o = overlay_of(cursor->txn);
    if (c->side != BASE_AT || c->n != o->n) {
        return step_forward(c, out_key, out_value);
    }
    const enum err e = kv_cursor_next(c->base, &c->base_key, &c->base_value);
    if (e == OK && (c->upto == o->n || key_order(c->base_key, overlay_key(&o->changes[c->upto])) < 0)) {
        c->before = c->upto;
        return arrive(c, c->base_key, c->base_value, out_key, out_value);
    }
    TRY(base_moved(c, FORWARD, e));
    return merge(c, FORWARD, c->upto, out_key, out_value);
}

/* Without an earlier row the cursor stands at the first one, as LMDB's does. */
enum err overlay_prev(struct kv_cursor *cursor, struct slice *out_key, struct slice *out_value)
{
    struct slice key;
    struct slice value;
    const enum err e = step(overlay_cursor_of(cursor), BACKWARD, out_key, out_value);
    if (e == ERR_NOTFOUND) {
        TRY(overlay_seek(cursor, key_before_all(), &key, &value));
    }
    return e;
}

enum err overlay_cursor_open(struct kv_txn *t, struct kv_cursor **out)
{
    struct overlay_cursor *c = mem_alloc(sizeof(*c));
    TRY_ALLOC(c);
    *c = (struct overlay_cursor){.cursor = {.ops = t->ops, .txn = t}, .place = PLACE_NEW, .side = BASE_AHEAD};
    const enum err e = kv_cursor_open(overlay_of(t)->base, &c->base);
    if (e != OK) {
        mem_free(c);
        return e;
    }
    *out = &c->cursor;
    return OK;
}

void overlay_cursor_close(struct kv_cursor *cursor)
{
    kv_cursor_close(overlay_cursor_of(cursor)->base);
    mem_free(cursor);
}

void overlay_prefetch(struct kv_cursor *cursor, size_t pairs)
{
    if (overlay_cursor_of(cursor)->side == BASE_AT) {
        kv_cursor_prefetch(overlay_cursor_of(cursor)->base, pairs);
    }
}

void overlay_within(struct kv_cursor *cursor, struct slice prefix)
{
    kv_cursor_within(overlay_cursor_of(cursor)->base, prefix);
}

struct slice overlay_cursor_key(struct kv_cursor *cursor)
{
    return overlay_cursor_of(cursor)->key;
}
