#include "storage/directory/referrers.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"
#include "storage/directory/referrers_internal.h"

#define LOCAL_BYTES_MAX 64 /* of an address in a key */

/* --- the rows of one referrer --- */

void dir_referrers_key(struct key *k, const struct store *s, enum dir_referrer_kind kind, uint64_t domain_hash,
                       struct slice local)
{
    dir_key(k, s, DIRECTORY_REFERRERS);
    key_u8(k, (uint8_t)kind);
    key_u64(k, domain_hash);
    key_bytes(k, local.p, slice_sub(local, 0, LOCAL_BYTES_MAX).n);
}

enum err referrers_address_visit(struct referrer_rows *r, enum dir_referrer_kind kind, struct slice referrer,
                                 struct slice address)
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
        return ERR_HERE(ERR_CORRUPT);
    }
    if (utf8_is_ascii(mail_address_split(address).domain)) {
        domain = hash_stable(name.domain.p, name.domain.n);
    }
    dir_referrers_key(&k, r->store, kind, domain, name.local);
    key_u8(&k, 0);
    key_bytes(&k, referrer.p, referrer.n);
    return r->visit(r->store, &k, r->ctx);
}

enum err referrers_alias_visit(struct referrer_rows *r, const struct dir_name *n, const struct dir_targets *t)
{
    struct key table;
    struct key alias;
    dir_key(&table, r->store, DIRECTORY_ALIASES);
    dir_key_name(&alias, r->store, DIRECTORY_ALIASES, n);
    for (size_t i = 0; i < t->n; i++) {
        TRY(referrers_address_visit(r, DIR_REFERRER_ALIAS, slice_sub(key_slice(&alias), table.n, alias.n), t->list[i]));
    }
    return OK;
}

enum err referrers_grants_visit(struct referrer_rows *r, const Pb__Setting *setting)
{
    const struct slice user = slice_make(setting->name, strlen(setting->name) + 1);
    for (size_t i = 0; i < setting->identities->n_grants; i++) {
        TRY(referrers_address_visit(r, DIR_REFERRER_GRANTS, user, slice_str(setting->identities->grants[i])));
    }
    return referrers_address_visit(r, DIR_REFERRER_GRANTS, user, slice_str(setting->name));
}

enum err referrers_row_put(const struct store *s, const struct key *k, void *ctx)
{
    (void)ctx;
    return store_put(s, k, slice_str(""));
}

static enum err row_del(const struct store *s, const struct key *k, void *ctx)
{
    (void)ctx;
    return store_del_any(s, k);
}

/* --- changes --- */

void referrers_state_key(struct key *k, const struct store *s)
{
    dir_key(k, s, DIRECTORY_REFERRERS);
    key_u8(k, 0);
}

/* ERR_NOTFOUND: the index has not begun. */
static enum err require_begun(const struct store *s)
{
    struct key k;
    struct slice v;
    referrers_state_key(&k, s);
    return store_get(s, &k, &v);
}

enum err dir_referrers_put_alias(const struct store *s, const struct dir_name *n, const struct dir_targets *t)
{
    enum err e = require_begun(s);
    if (e != OK) {
        return store_optional(e);
    }
    return referrers_alias_visit(&(struct referrer_rows){.store = s, .visit = referrers_row_put}, n, t);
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
    return referrers_alias_visit(&(struct referrer_rows){.store = s, .visit = row_del}, n, &targets);
}

enum err dir_referrers_put_grants(const struct store *s, const Pb__Setting *setting)
{
    enum err e = require_begun(s);
    if (e != OK) {
        return store_optional(e);
    }
    return referrers_grants_visit(&(struct referrer_rows){.store = s, .visit = referrers_row_put}, setting);
}

enum err dir_referrers_del_grants(const struct store *s, const Pb__Setting *setting)
{
    enum err e = require_begun(s);
    if (e != OK) {
        return store_optional(e);
    }
    return referrers_grants_visit(&(struct referrer_rows){.store = s, .visit = row_del}, setting);
}
