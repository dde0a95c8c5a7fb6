/* Writes an alias together with the rows that follow it. */
#include "storage/directory/directory.h"

#include "storage/directory/referrers.h"

enum err dir_alias_put(const struct store *s, const struct dir_name *n, const struct dir_targets *t)
{
    ASSERT(t->n <= DIR_TARGETS_MAX);
    for (size_t i = 0; i < t->n; i++) {
        struct key k;
        dir_key_name(&k, s, DIRECTORY_ALIASES, n);
        key_u8(&k, (uint8_t)i);
        TRY(store_put(s, &k, t->list[i]));
    }
    return dir_referrers_put_alias(s, n, t);
}

enum err dir_alias_del(const struct store *s, const struct dir_name *n)
{
    struct key k;
    bool done;
    uint32_t budget = DIR_TARGETS_MAX;
    dir_key_name(&k, s, DIRECTORY_ALIAS_ORIGINS, n);
    TRY(store_del_any(s, &k));
    TRY(dir_referrers_del_alias(s, n));
    dir_key_name(&k, s, DIRECTORY_ALIASES, n);
    return store_del_range(s, &k, &budget, &done);
}
