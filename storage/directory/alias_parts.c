#include "storage/directory/alias_parts.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/directory/alias_rows.h"

#define TIME_BYTES 8

static void part_key(struct key *k, const struct store *s, uint64_t part)
{
    dir_key(k, s, DIRECTORY_ALIAS_PARTS);
    key_u64(k, part);
}

enum err dir_alias_part_put(const struct store *s, uint64_t part, uint64_t now_ms, char *const *targets, size_t n)
{
    struct key k;
    uint8_t stored_at[TIME_BYTES];
    SCOPED_BUF(value, SIZE_MAX / 2);
    put_le64(stored_at, now_ms);
    TRY(buf_append(&value, stored_at, sizeof(stored_at)));
    for (size_t i = 0; i < n; i++) {
        TRY(buf_append(&value, targets[i], strlen(targets[i]) + 1));
    }
    part_key(&k, s, part);
    return store_put_long(s, &k, buf_slice(&value));
}

enum err dir_alias_part_get(const struct store *s, uint64_t part, struct arena *a, struct dir_targets *out)
{
    struct key k;
    SCOPED_BUF(value, SIZE_MAX / 2);
    part_key(&k, s, part);
    TRY(store_get_long(s, &k, &value));
    if (value.len <= TIME_BYTES || buf_slice(&value).p[value.len - 1] != 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return dir_targets_unpack(a, slice_sub(buf_slice(&value), TIME_BYTES, value.len), out);
}

enum err dir_alias_parts_del(const struct store *s, const uint64_t *parts, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct key k;
        part_key(&k, s, parts[i]);
        TRY(store_del_long(s, &k));
    }
    return OK;
}

/* ERR_NOTFOUND unless the oldest part has expired. */
static enum err expired_part_find(const struct store *s, uint64_t now_ms, uint64_t *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&k, s, DIRECTORY_ALIAS_PARTS);
    TRY(scan_open(&sc, s, &k));
    TRY(scan_next(&sc, &rest, &value));
    if (rest.n < sizeof(*out) || value.n < TIME_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    /* A part from a leader whose clock was far ahead must not keep the later parts from expiring. */
    const uint64_t stored_ms = get_le64(value.p);
    if (u64_max(now_ms, stored_ms) - u64_min(now_ms, stored_ms) <= DIR_ALIAS_PART_LIFETIME_MS) {
        return ERR_NOTFOUND;
    }
    *out = get_be64(rest.p);
    return OK;
}

enum err dir_alias_parts_expiry_due(const struct store *s, uint64_t now_ms, bool *io_due)
{
    uint64_t part;
    const enum err e = expired_part_find(s, now_ms, &part);
    *io_due = *io_due || e == OK;
    return store_optional(e);
}

enum err dir_alias_parts_expire(const struct store *s, uint64_t now_ms)
{
    for (unsigned i = 0; i < DIR_ALIAS_PARTS_MAX; i++) {
        uint64_t part = 0;
        const enum err e = expired_part_find(s, now_ms, &part);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(dir_alias_parts_del(s, &part, 1));
    }
    return OK;
}
