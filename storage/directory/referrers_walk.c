/* Walks over all aliases and grants, to fill the index of referrers or to check it. */
#include "storage/directory/referrers_internal.h"

#include "proto/base/scope.h"
#include "storage/directory/settings.h"
#include "storage/directory/alias_rows.h"

/* The first byte of the state's row is the kind that is being indexed, or this. */
#define PHASE_WHOLE 'w'

/* --- the state --- */

/* What has been indexed: the kinds before the phase, and of that kind the rows up to `last`. */
struct place {
    uint8_t phase; /* 0: the index has not begun */
    size_t last_bytes;
    char last[DIR_REFERRER_BYTES_MAX + 3]; /* the rest of an alias's key, or a user's name; a 0 follows */
};

static enum err place_set(struct place *p, uint8_t phase, struct slice last)
{
    if (last.n >= sizeof(p->last)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *p = (struct place){.phase = phase, .last_bytes = last.n};
    memcpy(p->last, last.p, last.n);
    return OK;
}

static enum err place_get(const struct store *s, struct place *out)
{
    struct key k;
    struct slice v;
    referrers_state_key(&k, s);
    enum err e = store_get(s, &k, &v);
    if (e == ERR_NOTFOUND) {
        return place_set(out, 0, slice_str(""));
    }
    TRY(e);
    if (v.n == 0 || (v.p[0] != DIR_REFERRER_ALIAS && v.p[0] != DIR_REFERRER_GRANTS && v.p[0] != PHASE_WHOLE)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return place_set(out, v.p[0], slice_sub(v, 1, v.n));
}

static enum err place_put(const struct store *s, const struct place *p)
{
    struct key k;
    uint8_t v[1 + sizeof(p->last)] = {p->phase};
    memcpy(v + 1, p->last, p->last_bytes);
    referrers_state_key(&k, s);
    return store_put_row(s, &k, v, 1 + p->last_bytes);
}

enum err dir_referrers_state_get(const struct store *s, enum dir_referrers_state *out)
{
    struct place p;
    TRY(place_get(s, &p));
    if (p.phase == 0) {
        *out = DIR_REFERRERS_NONE;
    } else {
        *out = p.phase == PHASE_WHOLE ? DIR_REFERRERS_WHOLE : DIR_REFERRERS_FILLING;
    }
    return OK;
}

/* --- filling --- */

/* Moves the place to the next row of an alias, and copies that row's targets. ERR_NOTFOUND. */
static enum err target_next(const struct store *s, struct place *io, struct buf *out)
{
    struct key k;
    struct slice rest;
    struct slice target;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&k, s, DIRECTORY_ALIASES);
    TRY(scan_open(&sc, s, &k));
    key_bytes(&k, io->last, io->last_bytes + 1);
    TRY(scan_seek(&sc, &k, &rest, &target));
    TRY(buf_append_slice(out, target));
    return place_set(io, DIR_REFERRER_ALIAS, rest);
}

static enum err alias_step(struct referrer_rows *r, struct place *io)
{
    SCOPED_BUF(target, SIZE_MAX / 2);
    enum err e = target_next(r->store, io, &target);
    if (e == ERR_NOTFOUND) {
        return place_set(io, DIR_REFERRER_GRANTS, slice_str(""));
    }
    TRY(e);
    const struct slice key = slice_make(io->last, io->last_bytes);
    const struct slice alias = slice_sub(key, 0, key.n - dir_alias_seq_bytes(key));
    for (struct slice value = buf_slice(&target); value.n > 0;) {
        TRY(referrers_address_visit(r, DIR_REFERRER_ALIAS, alias, dir_alias_row_next(&value)));
    }
    return OK;
}

static enum err grants_step(struct referrer_rows *r, struct place *io)
{
    Pb__Setting *setting;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    enum err e = dir_setting_next(r->store, PB__SETTING_KIND__SETTING_IDENTITIES, io->last, &arena, &setting);
    if (e == ERR_NOTFOUND) {
        return place_set(io, PHASE_WHOLE, slice_str(""));
    }
    TRY(e);
    TRY(referrers_grants_visit(r, setting));
    return place_set(io, DIR_REFERRER_GRANTS, slice_str(setting->name));
}

static enum err rows_walk(struct referrer_rows *r, struct place *io, size_t addresses_max)
{
    while (io->phase != PHASE_WHOLE && r->n < addresses_max) {
        TRY(io->phase == DIR_REFERRER_GRANTS ? grants_step(r, io) : alias_step(r, io));
    }
    return OK;
}

enum err dir_referrers_step(const struct store *s)
{
    struct place p;
    TRY(place_get(s, &p));
    TRY(rows_walk(&(struct referrer_rows){.store = s, .visit = referrers_row_put}, &p, DIR_REFERRERS_STEP_ROWS));
    return place_put(s, &p);
}

enum err dir_referrers_derive(const struct store *s, dir_referrers_row visit, void *ctx)
{
    return rows_walk(&(struct referrer_rows){.store = s, .visit = visit, .ctx = ctx}, &(struct place){.phase = 0},
                     SIZE_MAX);
}
