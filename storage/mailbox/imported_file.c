#include "storage/mailbox/imported_file.h"

#include "proto/base/scope.h"

static void imported_file_key(struct key *k, const struct store *s, struct account_id a, const uint8_t *entry)
{
    key_account(k, s, a, ACCOUNT_IMPORTED_FILES);
    key_bytes(k, entry, IMPORT_FILE_KEY_BYTES);
}

enum err imported_file_has(const struct store *s, struct account_id a, const uint8_t *entry, bool *out)
{
    struct key k;
    struct slice value;
    imported_file_key(&k, s, a, entry);
    const enum err e = store_get(s, &k, &value);
    *out = e == OK;
    return store_optional(e);
}

enum err imported_file_put(const struct store *s, struct account_id a, const uint8_t *entry)
{
    struct key k;
    imported_file_key(&k, s, a, entry);
    return store_put(s, &k, slice_make(entry + IMPORT_FILE_KEY_BYTES, IMPORTED_FILE_VALUE_BYTES));
}

enum err imported_file_del(const struct store *s, struct account_id a, const uint8_t *entry)
{
    struct key k;
    imported_file_key(&k, s, a, entry);
    return store_del_any(s, &k);
}

enum err imported_file_list(const struct store *s, struct account_id a, struct slice after, size_t n_max,
                            struct buf *out)
{
    struct key at;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&at, s, a, ACCOUNT_IMPORTED_FILES);
    TRY(scan_open(&sc, s, &at));
    key_bytes(&at, after.p, after.n);
    key_u8(&at, 0);
    enum err e = scan_seek(&sc, &at, &rest, &value);
    for (size_t n = 0; e == OK && n < n_max; n++, e = scan_next(&sc, &rest, &value)) {
        if (rest.n != IMPORT_FILE_KEY_BYTES || value.n != IMPORTED_FILE_VALUE_BYTES) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(buf_append_slice(out, rest));
        TRY(buf_append_slice(out, value));
    }
    return store_optional(e);
}
