#include "storage/mailbox/key.h"

#include "proto/base/scope.h"

enum err store_get_row(const struct store *s, const struct key *k, void *out, size_t n)
{
    struct slice v;
    TRY(store_get(s, k, &v));
    if (v.n != n) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out, v.p, n);
    return OK;
}

enum err store_put_row(const struct store *s, const struct key *k, const void *row, size_t n)
{
    return store_put(s, k, slice_make(row, n));
}

enum err store_del_must(const struct store *s, const struct key *k)
{
    return store_required(kv_del(s->t, key_slice(k)));
}

enum err store_del_any(const struct store *s, const struct key *k)
{
    return store_optional(kv_del(s->t, key_slice(k)));
}

enum err scan_open(struct scan *sc, const struct store *s, const struct key *prefix)
{
    sc->prefix = *prefix;
    sc->positioned = false;
    TRY(kv_cursor_open(s->t, &sc->c));
    kv_cursor_within(sc->c, key_slice(&sc->prefix));
    return OK;
}

void scan_close(struct scan *sc)
{
    if (sc->c != NULL) {
        kv_cursor_close(sc->c);
    }
    sc->c = NULL;
}

/* By words: a call of memcmp would be a tenth of a scan. */
static inline bool has_prefix(const uint8_t *key, const struct key *prefix)
{
    if (prefix->n < sizeof(uint64_t)) {
        return memcmp(key, prefix->b, prefix->n) == 0;
    }
    const size_t last = prefix->n - sizeof(uint64_t);
    uint64_t differs = get_le64(key + last) ^ get_le64(prefix->b + last);
    for (size_t at = 0; at < last; at += sizeof(uint64_t)) {
        differs |= get_le64(key + at) ^ get_le64(prefix->b + at);
    }
    return differs == 0;
}

/* Cuts the prefix off; past the range is the end. */
static inline enum err scan_inside(const struct scan *sc, struct slice key, struct slice *out_rest)
{
    if (key.n < sc->prefix.n || !has_prefix(key.p, &sc->prefix)) {
        return ERR_NOTFOUND;
    }
    *out_rest = slice_make(key.p + sc->prefix.n, key.n - sc->prefix.n);
    return OK;
}

enum err scan_seek(struct scan *sc, const struct key *at, struct slice *out_rest, struct slice *out_value)
{
    struct slice k;
    TRY(kv_cursor_seek(sc->c, key_slice(at), &k, out_value));
    sc->positioned = true;
    return scan_inside(sc, k, out_rest);
}

enum err scan_next(struct scan *sc, struct slice *out_rest, struct slice *out_value)
{
    struct slice k;
    if (!sc->positioned) {
        return scan_seek(sc, &sc->prefix, out_rest, out_value);
    }
    TRY(kv_cursor_next(sc->c, &k, out_value));
    return scan_inside(sc, k, out_rest);
}

/* The smallest key above every key with the prefix; all 0xff has none, but no prefix here is. */
static void after_prefix(const struct key *prefix, struct key *out)
{
    *out = *prefix;
    while (out->n > 0 && out->b[out->n - 1] == 0xff) {
        out->n--;
    }
    ASSERT(out->n > 0);
    out->b[out->n - 1]++;
}

static enum err scan_last(struct scan *sc, struct slice *out_key, struct slice *out_value)
{
    struct key end;
    after_prefix(&sc->prefix, &end);
    TRY(store_optional(kv_cursor_seek(sc->c, key_slice(&end), out_key, out_value)));
    sc->positioned = true;
    return kv_cursor_prev(sc->c, out_key, out_value);
}

enum err scan_prev(struct scan *sc, struct slice *out_rest, struct slice *out_value)
{
    struct slice k;
    if (sc->positioned) {
        TRY(kv_cursor_prev(sc->c, &k, out_value));
    } else {
        TRY(scan_last(sc, &k, out_value));
    }
    return scan_inside(sc, k, out_rest);
}

enum err scan_del(struct scan *sc)
{
    return kv_cursor_del(sc->c);
}

enum err store_del_range(const struct store *s, const struct key *prefix, uint32_t *io_budget, bool *out_done)
{
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, prefix));
    for (;;) {
        struct slice rest;
        struct slice value;
        enum err e = scan_next(&sc, &rest, &value);
        TRY(store_optional(e));
        if (e == ERR_NOTFOUND || *io_budget == 0) {
            *out_done = e == ERR_NOTFOUND;
            return OK;
        }
        TRY(scan_del(&sc));
        (*io_budget)--;
    }
}

enum err store_range_empty(const struct store *s, const struct key *prefix, bool *out_empty)
{
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, prefix));
    enum err e = scan_next(&sc, &rest, &value);
    TRY(store_optional(e));
    *out_empty = e == ERR_NOTFOUND;
    return OK;
}

enum err store_put_long(const struct store *s, const struct key *k, struct slice v)
{
    size_t off = 0;
    uint16_t chunk = 0;
    do {
        struct key piece = *k;
        key_u16(&piece, chunk);
        struct slice part = slice_sub(v, off, off + KV_CHUNK_BYTES);
        TRY(store_put(s, &piece, part));
        off += part.n;
        chunk++;
    } while (off < v.n);
    return OK;
}

enum err store_get_long(const struct store *s, const struct key *k, struct buf *out)
{
    for (uint16_t chunk = 0;; chunk++) {
        struct key piece = *k;
        struct slice part;
        key_u16(&piece, chunk);
        enum err e = store_get(s, &piece, &part);
        if (e == ERR_NOTFOUND && chunk > 0) {
            return OK;
        }
        TRY(e);
        TRY(buf_append_slice(out, part));
        if (part.n < KV_CHUNK_BYTES) {
            return OK;
        }
    }
}

enum err store_del_long(const struct store *s, const struct key *k)
{
    bool done = false;
    uint32_t budget = UINT16_MAX;
    return store_del_range(s, k, &budget, &done);
}
