/* Updates the index of referrers for a change of a large list. Several targets can share a row, so a removed target's
 * row is deleted only if no remaining target has the same key. */
#include "storage/directory/referrers_internal.h"

#include "proto/base/hash.h"
#include "proto/base/hmap.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

struct old_row {
    struct hmap_node node;
    struct slice key;
    bool stays;
};

/* The rows of the targets that are replaced. */
struct old_rows {
    struct arena arena;
    struct hmap by_key;
    struct old_row *list;
    size_t n;
};

static void old_rows_fini(struct old_rows *rows)
{
    hmap_fini(&rows->by_key);
    arena_fini(&rows->arena);
}

static struct old_row *old_row_find(const struct old_rows *rows, const struct key *k)
{
    for (struct hmap_node *n = hmap_first(&rows->by_key, hash_table_key(k->b, k->n)); n != NULL; n = hmap_next(n)) {
        struct old_row *row = HMAP_ENTRY(n, struct old_row, node);
        if (slice_eq(row->key, key_slice(k))) {
            return row;
        }
    }
    return NULL;
}

static enum err old_row_add(const struct store *s, const struct key *k, void *ctx)
{
    struct old_rows *rows = ctx;
    (void)s;
    if (old_row_find(rows, k) != NULL) {
        return OK;
    }
    const void *copy = arena_dup(&rows->arena, k->b, k->n);
    TRY_ALLOC(copy);
    struct old_row *row = &rows->list[rows->n++];
    row->key = slice_make(copy, k->n);
    return hmap_insert(&rows->by_key, &row->node, hash_table_key(k->b, k->n));
}

static enum err old_row_keep(const struct store *s, const struct key *k, void *ctx)
{
    struct old_row *row = old_row_find(ctx, k);
    (void)s;
    if (row != NULL) {
        row->stays = true;
    }
    return OK;
}

static enum err old_row_keep_or_put(const struct store *s, const struct key *k, void *ctx)
{
    struct old_row *row = old_row_find(ctx, k);
    if (row == NULL) {
        return referrers_row_put(s, k, NULL);
    }
    row->stays = true;
    return OK;
}

static enum err old_rows_delete(const struct store *s, const struct old_rows *rows)
{
    for (size_t i = 0; i < rows->n; i++) {
        struct key k;
        if (!rows->list[i].stays) {
            k.n = 0;
            key_bytes(&k, rows->list[i].key.p, rows->list[i].key.n);
            TRY(store_del_any(s, &k));
        }
    }
    return OK;
}

enum err dir_referrers_change_alias(const struct store *s, const struct dir_name *n, const struct dir_targets *old,
                                    const struct dir_targets *made)
{
    const size_t shorter = size_min(old->n, made->n);
    size_t first = 0;
    size_t last = 0;
    SCOPED(old_rows_fini) struct old_rows rows = {.n = 0};
    arena_init(&rows.arena, SIZE_MAX / 2);
    hmap_init(&rows.by_key);
    while (first < shorter && slice_eq(old->list[first], made->list[first])) {
        first++;
    }
    while (first + last < shorter && slice_eq(old->list[old->n - 1 - last], made->list[made->n - 1 - last])) {
        last++;
    }
    const size_t replaced = old->n - first - last;
    struct referrer_rows r = {.store = s, .visit = old_row_add, .ctx = &rows};
    if (replaced > 0) {
        rows.list = arena_calloc(&rows.arena, replaced, sizeof(*rows.list));
        TRY_ALLOC(rows.list);
        TRY(referrers_alias_visit(&r, n, &(struct dir_targets){old->list + first, replaced}));
        r.visit = old_row_keep;
        TRY(referrers_alias_visit(&r, n, &(struct dir_targets){made->list, first}));
        TRY(referrers_alias_visit(&r, n, &(struct dir_targets){made->list + made->n - last, last}));
    }
    r.visit = old_row_keep_or_put;
    TRY(referrers_alias_visit(&r, n, &(struct dir_targets){made->list + first, made->n - first - last}));
    return old_rows_delete(s, &rows);
}
