#include "storage/directory/alias_rows.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"

struct slice dir_alias_row_next(struct slice *io_value)
{
    const struct slice target = slice_sub(*io_value, 0, slice_find(*io_value, 0));
    *io_value = slice_sub(*io_value, target.n + 1, io_value->n);
    return target;
}

static size_t packed_count(struct slice packed)
{
    size_t n = 0;
    for (; packed.n > 0; n++) {
        dir_alias_row_next(&packed);
    }
    return n;
}

enum err dir_targets_unpack(struct arena *a, struct slice packed, struct dir_targets *out)
{
    const size_t n = packed_count(packed);
    struct slice *list = arena_calloc(a, n + 1, sizeof(*list));
    const char *copy = arena_slice_str(a, packed);
    TRY_ALLOC(list);
    TRY_ALLOC(copy);
    packed = slice_make(copy, packed.n);
    for (size_t i = 0; i < n; i++) {
        list[i] = dir_alias_row_next(&packed);
    }
    *out = (struct dir_targets){list, n};
    return OK;
}

enum err dir_alias_get_within(const struct store *s, const struct dir_name *n, struct arena *a, size_t max,
                              struct dir_targets *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    size_t count = 0;
    enum err e;
    SCOPED_BUF(packed, SIZE_MAX / 2);
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key_name(&k, s, DIRECTORY_ALIASES, n);
    TRY(scan_open(&sc, s, &k));
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        count += packed_count(value);
        if (value.n == 0 || count > DIR_LIST_MEMBERS_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        if (count > max) {
            return ERR_LIMIT;
        }
        TRY(buf_append_slice(&packed, value));
        TRY(buf_append(&packed, "", 1));
    }
    TRY(store_optional(e));
    if (count == 0) {
        *out = (struct dir_targets){.n = 0};
        return ERR_NOTFOUND;
    }
    return dir_targets_unpack(a, buf_slice(&packed), out);
}

enum err dir_alias_get(const struct store *s, const struct dir_name *n, struct arena *a, struct dir_targets *out)
{
    return dir_alias_get_within(s, n, a, DIR_LIST_MEMBERS_MAX, out);
}

uint64_t dir_targets_digest_add(uint64_t digest, struct slice target)
{
    uint8_t key[16] = {0};
    put_le64(key, digest);
    return siphash24(key, target.p, target.n);
}

uint64_t dir_targets_digest(const struct dir_targets *t)
{
    uint64_t digest = 0;
    for (size_t i = 0; i < t->n; i++) {
        digest = dir_targets_digest_add(digest, t->list[i]);
    }
    return digest;
}
