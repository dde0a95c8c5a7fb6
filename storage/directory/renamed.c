#include "storage/directory/renamed.h"

static void renamed_key(struct key *k, const struct store *s, struct account_id a)
{
    dir_key(k, s, DIRECTORY_RENAMED);
    key_u64(k, a.v);
}

enum err dir_renamed_put(const struct store *s, struct account_id a, const struct dir_name *n)
{
    struct key k;
    struct key value = {.n = 0}; /* as in the keys of names */
    key_bytes(&value, n->domain.p, n->domain.n);
    key_u8(&value, 0);
    key_bytes(&value, n->local.p, n->local.n);
    renamed_key(&k, s, a);
    return store_put(s, &k, key_slice(&value));
}

enum err dir_renamed_get(const struct store *s, struct account_id a, struct arena *arena, struct dir_name *out)
{
    struct key k;
    struct slice name;
    uint8_t seq;
    renamed_key(&k, s, a);
    TRY(store_get(s, &k, &name));
    if (name.n > DIR_DOMAIN_BYTES_MAX + 1 + DIR_LOCAL_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    name.p = arena_dup(arena, name.p, name.n);
    TRY_ALLOC(name.p);
    return dir_key_split(DIRECTORY_NAMES, name, out, &seq);
}

enum err dir_renamed_del(const struct store *s, struct account_id a)
{
    struct key k;
    renamed_key(&k, s, a);
    return store_del_any(s, &k);
}
