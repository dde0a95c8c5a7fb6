#include "storage/directory/directory.h"

#include "storage/directory/alias_rows.h"

#define ACCOUNT_VALUE_BYTES 12

void dir_key(struct key *k, const struct store *s, enum directory_table table)
{
    key_shard(k, s, SHARD_DIRECTORY);
    key_u8(k, (uint8_t)table);
}

static void domain_prefix(struct key *k, const struct store *s, enum directory_table table, struct slice domain)
{
    dir_key(k, s, table);
    key_bytes(k, domain.p, domain.n);
    key_u8(k, 0);
}

void dir_key_name(struct key *k, const struct store *s, enum directory_table table, const struct dir_name *n)
{
    domain_prefix(k, s, table, n->domain);
    key_bytes(k, n->local.p, n->local.n);
    if (table == DIRECTORY_ALIASES) {
        key_u8(k, 0);
    }
}

enum err dir_key_split(enum directory_table table, struct slice rest, struct dir_name *out, uint8_t *out_seq)
{
    size_t tail = table == DIRECTORY_ALIASES ? 1 + dir_alias_seq_bytes(rest) : 0;
    size_t zero = slice_find(rest, 0);
    if (zero == 0 || zero == rest.n || rest.n - zero - 1 < tail) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->domain = slice_sub(rest, 0, zero);
    out->local = slice_sub(rest, zero + 1, rest.n - tail);
    *out_seq = tail == 0 ? 0 : rest.p[rest.n - 1];
    return OK;
}

/* --- domains --- */

enum err dir_domain_exists(const struct store *s, struct slice domain, bool *out)
{
    struct key k;
    struct slice v;
    dir_key(&k, s, DIRECTORY_DOMAINS);
    key_bytes(&k, domain.p, domain.n);
    enum err e = store_get(s, &k, &v);
    TRY(store_optional(e));
    *out = e == OK;
    return OK;
}

enum err dir_domains_empty(const struct store *s, bool *out)
{
    struct key k;
    dir_key(&k, s, DIRECTORY_DOMAINS);
    return store_range_empty(s, &k, out);
}

enum err dir_domain_used(const struct store *s, struct slice domain, bool *out)
{
    struct key k;
    bool no_names;
    bool no_aliases;
    domain_prefix(&k, s, DIRECTORY_NAMES, domain);
    TRY(store_range_empty(s, &k, &no_names));
    domain_prefix(&k, s, DIRECTORY_ALIASES, domain);
    TRY(store_range_empty(s, &k, &no_aliases));
    *out = !no_names || !no_aliases;
    return OK;
}

/* --- accounts --- */

enum err dir_account_decode(struct slice value, struct dir_account *out)
{
    if (value.n != ACCOUNT_VALUE_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->account.v = get_le64(value.p);
    out->shard.v = get_le32(value.p + 8);
    return OK;
}

enum err dir_account_get(const struct store *s, const struct dir_name *n, struct dir_account *out)
{
    struct key k;
    struct slice v;
    dir_key_name(&k, s, DIRECTORY_NAMES, n);
    TRY(store_get(s, &k, &v));
    return dir_account_decode(v, out);
}

enum err dir_account_put(const struct store *s, const struct dir_name *n, const struct dir_account *a)
{
    struct key k;
    uint8_t v[ACCOUNT_VALUE_BYTES];
    put_le64(v, a->account.v);
    put_le32(v + 8, a->shard.v);
    dir_key_name(&k, s, DIRECTORY_NAMES, n);
    return store_put_row(s, &k, v, sizeof(v));
}

enum err dir_account_del(const struct store *s, const struct dir_name *n)
{
    struct key k;
    dir_key_name(&k, s, DIRECTORY_NAMES, n);
    return store_del_must(s, &k);
}

/* --- aliases --- */

enum err dir_name_taken(const struct store *s, const struct dir_name *n, bool *out)
{
    struct dir_account account;
    struct key k;
    bool no_alias;
    enum err e = dir_account_get(s, n, &account);
    if (e == ERR_NOTFOUND) {
        dir_key_name(&k, s, DIRECTORY_ALIASES, n);
        TRY(store_range_empty(s, &k, &no_alias));
        *out = !no_alias;
        return OK;
    }
    TRY(e);
    *out = true;
    return OK;
}
