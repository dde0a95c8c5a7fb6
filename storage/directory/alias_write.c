/* Writes an alias together with the rows that follow it. */
#include "storage/directory/alias_rows.h"

#include "storage/directory/referrers.h"

#define PACKED_ROW_BYTES 4000

/* Fills one packed row with the targets from *io_next on. */
static enum err packed_row_put(const struct store *s, const struct key *k, const struct dir_targets *t, size_t *io_next)
{
    uint8_t row[PACKED_ROW_BYTES];
    size_t bytes = 0;
    for (; *io_next < t->n && bytes + t->list[*io_next].n < sizeof(row); ++*io_next) {
        const struct slice target = t->list[*io_next];
        memcpy(row + bytes, target.p, target.n);
        bytes += target.n;
        row[bytes++] = 0;
    }
    if (bytes == 0) { /* Only a damaged row can have supplied a target of this length. */
        return ERR_HERE(ERR_CORRUPT);
    }
    return store_put(s, k, slice_make(row, bytes - 1));
}

static enum err alias_rows_put(const struct store *s, const struct dir_name *n, const struct dir_targets *t)
{
    struct key k;
    size_t i = 0;
    for (; i < t->n && i < DIR_TARGETS_MAX; i++) {
        dir_key_name(&k, s, DIRECTORY_ALIASES, n);
        key_u8(&k, (uint8_t)i);
        TRY(store_put(s, &k, t->list[i]));
    }
    for (unsigned row = 0; i < t->n; row++) {
        dir_key_name(&k, s, DIRECTORY_ALIASES, n);
        key_u8(&k, (uint8_t)(DIR_ALIAS_PACKED | row / DIR_ALIAS_PACKED));
        key_u8(&k, (uint8_t)(DIR_ALIAS_PACKED | row % DIR_ALIAS_PACKED));
        TRY(packed_row_put(s, &k, t, &i));
    }
    return OK;
}

static enum err alias_rows_del(const struct store *s, const struct dir_name *n)
{
    struct key k;
    bool done;
    uint32_t budget = DIR_LIST_MEMBERS_MAX;
    dir_key_name(&k, s, DIRECTORY_ALIAS_ORIGINS, n);
    TRY(store_del_any(s, &k));
    dir_key_name(&k, s, DIRECTORY_ALIASES, n);
    return store_del_range(s, &k, &budget, &done);
}

enum err dir_alias_put(const struct store *s, const struct dir_name *n, const struct dir_targets *t)
{
    TRY(alias_rows_put(s, n, t));
    return dir_referrers_put_alias(s, n, t);
}

enum err dir_alias_del(const struct store *s, const struct dir_name *n)
{
    TRY(dir_referrers_del_alias(s, n));
    return alias_rows_del(s, n);
}

enum err dir_alias_replace(const struct store *s, const struct dir_name *n, const struct dir_targets *old,
                           const struct dir_targets *made)
{
    enum dir_referrers_state state = DIR_REFERRERS_NONE;
    if (made->n > DIR_TARGETS_MAX) {
        TRY(dir_referrers_state_get(s, &state));
    }
    if (state != DIR_REFERRERS_WHOLE) { /* While the index is filled, a target that stays may not have its row yet. */
        TRY(dir_alias_del(s, n));
        return dir_alias_put(s, n, made);
    }
    TRY(dir_referrers_change_alias(s, n, old, made));
    TRY(alias_rows_del(s, n));
    return alias_rows_put(s, n, made);
}
