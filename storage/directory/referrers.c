#include "storage/directory/referrers.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"
#include "storage/directory/settings.h"

#define LOCAL_BYTES_MAX 64 /* of an address in a key */
#define GRANTS PB__SETTING_KIND__SETTING_IDENTITIES

/* The first byte of the state's row is the kind that is being indexed, or this. */
#define PHASE_WHOLE 'w'

/* --- the rows of one referrer --- */

struct rows {
    const struct store *store;
    dir_referrers_row visit;
    void *ctx;
    size_t n; /* addresses so far */
};

void dir_referrers_key(struct key *k, const struct store *s, enum dir_referrer_kind kind, uint64_t domain_hash,
                       struct slice local)
{
    dir_key(k, s, DIRECTORY_REFERRERS);
    key_u8(k, (uint8_t)kind);
    key_u64(k, domain_hash);
    key_bytes(k, local.p, slice_sub(local, 0, LOCAL_BYTES_MAX).n);
}

/* A text that is no address has no row. */
static enum err address_visit(struct rows *r, enum dir_referrer_kind kind, struct slice referrer, struct slice address)
{
    struct dir_name name;
    struct key k;
    uint64_t domain = DIR_REFERRERS_OTHER_DOMAINS;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    r->n++;
    enum err e = dir_name_parse_alias(&arena, address, &name);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    if (referrer.n > DIR_REFERRER_BYTES_MAX) {
        return ERR_CORRUPT;
    }
    if (utf8_is_ascii(mail_address_split(address).domain)) {
        domain = hash_stable(name.domain.p, name.domain.n);
    }
    dir_referrers_key(&k, r->store, kind, domain, name.local);
    key_u8(&k, 0);
    key_bytes(&k, referrer.p, referrer.n);
    return r->visit(r->store, &k, r->ctx);
}

static enum err alias_visit(struct rows *r, const struct dir_name *n, const struct dir_targets *t)
{
    struct key table;
    struct key alias;
    dir_key(&table, r->store, DIRECTORY_ALIASES);
    dir_key_name(&alias, r->store, DIRECTORY_ALIASES, n);
    for (size_t i = 0; i < t->n; i++) {
        TRY(address_visit(r, DIR_REFERRER_ALIAS, slice_sub(key_slice(&alias), table.n, alias.n), t->list[i]));
    }
    return OK;
}

static enum err grants_visit(struct rows *r, const Pb__Setting *setting)
{
    const struct slice user = slice_make(setting->name, strlen(setting->name) + 1);
    for (size_t i = 0; i < setting->identities->n_grants; i++) {
        TRY(address_visit(r, DIR_REFERRER_GRANTS, user, slice_str(setting->identities->grants[i])));
    }
    return address_visit(r, DIR_REFERRER_GRANTS, user, slice_str(setting->name));
}

static enum err row_put(const struct store *s, const struct key *k, void *ctx)
{
    (void)ctx;
    return store_put(s, k, slice_str(""));
}

static enum err row_del(const struct store *s, const struct key *k, void *ctx)
{
    (void)ctx;
    return store_del_any(s, k);
}

/* --- the state --- */

/* What has been indexed: the kinds before the phase, and of that kind the rows up to `last`. */
struct place {
    uint8_t phase; /* 0: the index has not begun */
    size_t last_bytes;
    char last[DIR_REFERRER_BYTES_MAX + 2]; /* the rest of an alias's key, or a user's name; a 0 follows */
};

static void state_key(struct key *k, const struct store *s)
{
    dir_key(k, s, DIRECTORY_REFERRERS);
    key_u8(k, 0);
}

static enum err place_set(struct place *p, uint8_t phase, struct slice last)
{
    if (last.n >= sizeof(p->last)) {
        return ERR_CORRUPT;
    }
    *p = (struct place){.phase = phase, .last_bytes = last.n};
    memcpy(p->last, last.p, last.n);
    return OK;
}

static enum err place_get(const struct store *s, struct place *out)
{
    struct key k;
    struct slice v;
    state_key(&k, s);
    enum err e = store_get(s, &k, &v);
    if (e == ERR_NOTFOUND) {
        return place_set(out, 0, slice_str(""));
    }
    TRY(e);
    if (v.n == 0 || (v.p[0] != DIR_REFERRER_ALIAS && v.p[0] != DIR_REFERRER_GRANTS && v.p[0] != PHASE_WHOLE)) {
        return ERR_CORRUPT;
    }
    return place_set(out, v.p[0], slice_sub(v, 1, v.n));
}

static enum err place_put(const struct store *s, const struct place *p)
{
    struct key k;
    uint8_t v[1 + sizeof(p->last)] = {p->phase};
    memcpy(v + 1, p->last, p->last_bytes);
    state_key(&k, s);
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

/* ERR_NOTFOUND: it has not. */
static enum err require_begun(const struct store *s)
{
    struct key k;
    struct slice v;
    state_key(&k, s);
    return store_get(s, &k, &v);
}

/* --- changes --- */

enum err dir_referrers_put_alias(const struct store *s, const struct dir_name *n, const struct dir_targets *t)
{
    enum err e = require_begun(s);
    if (e != OK) {
        return store_optional(e);
    }
    return alias_visit(&(struct rows){.store = s, .visit = row_put}, n, t);
}

enum err dir_referrers_del_alias(const struct store *s, const struct dir_name *n)
{
    struct dir_targets targets;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    enum err e = require_begun(s);
    if (e == OK) {
        e = dir_alias_get(s, n, &arena, &targets);
    }
    if (e != OK) {
        return store_optional(e);
    }
    return alias_visit(&(struct rows){.store = s, .visit = row_del}, n, &targets);
}

enum err dir_referrers_put_grants(const struct store *s, const Pb__Setting *setting)
{
    enum err e = require_begun(s);
    if (e != OK) {
        return store_optional(e);
    }
    return grants_visit(&(struct rows){.store = s, .visit = row_put}, setting);
}

enum err dir_referrers_del_grants(const struct store *s, struct slice user)
{
    Pb__Setting *setting;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    enum err e = require_begun(s);
    if (e != OK) {
        return store_optional(e);
    }
    const char *name = arena_slice_str(&arena, user);
    if (name == NULL) {
        return ERR_NOMEM;
    }
    TRY(store_required(dir_setting_get(s, GRANTS, name, &arena, &setting)));
    return grants_visit(&(struct rows){.store = s, .visit = row_del}, setting);
}

/* --- filling --- */

/* Moves the place to the next row of an alias, and copies that row's target. ERR_NOTFOUND. */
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

static enum err alias_step(struct rows *r, struct place *io)
{
    SCOPED_BUF(target, SIZE_MAX / 2);
    enum err e = target_next(r->store, io, &target);
    if (e == ERR_NOTFOUND) {
        return place_set(io, DIR_REFERRER_GRANTS, slice_str(""));
    }
    TRY(e);
    return address_visit(r, DIR_REFERRER_ALIAS, slice_make(io->last, io->last_bytes - 1), buf_slice(&target));
}

static enum err grants_step(struct rows *r, struct place *io)
{
    Pb__Setting *setting;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    enum err e = dir_setting_next(r->store, GRANTS, io->last, &arena, &setting);
    if (e == ERR_NOTFOUND) {
        return place_set(io, PHASE_WHOLE, slice_str(""));
    }
    TRY(e);
    TRY(grants_visit(r, setting));
    return place_set(io, DIR_REFERRER_GRANTS, slice_str(setting->name));
}

static enum err rows_walk(struct rows *r, struct place *io, size_t addresses_max)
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
    TRY(rows_walk(&(struct rows){.store = s, .visit = row_put}, &p, DIR_REFERRERS_STEP_ROWS));
    return place_put(s, &p);
}

enum err dir_referrers_derive(const struct store *s, dir_referrers_row visit, void *ctx)
{
    return rows_walk(&(struct rows){.store = s, .visit = visit, .ctx = ctx}, &(struct place){.phase = 0}, SIZE_MAX);
}
