#include "storage/mailbox/rights.h"

#include "proto/base/scope.h"
#include "storage/mailbox/secret.h"

/* --- totals and grantees --- */

enum err rights_totals_get(const struct store *s, struct account_id a, struct rights_totals *out)
{
    struct key k;
    *out = (struct rights_totals){.rows = 0};
    key_account(&k, s, a, ACCOUNT_RIGHTS);
    return store_optional(store_get_row(s, &k, out, sizeof(*out)));
}

enum err rights_totals_put(const struct store *s, struct account_id a, const struct rights_totals *totals)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_RIGHTS);
    return store_put_row(s, &k, totals, sizeof(*totals));
}

static void grantee_key(struct key *k, const struct store *s, struct account_id a, uint64_t grantee)
{
    key_account(k, s, a, ACCOUNT_GRANTEES);
    key_u64(k, grantee);
}

enum err grantee_decode(struct slice value, struct grantee_row *out)
{
    if (value.n < GRANTEE_HEAD_BYTES || value.n > GRANTEE_HEAD_BYTES + SECRET_NAME_BYTES_MAX ||
        get_le32(value.p) == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct grantee_row){.folders = get_le32(value.p), .address = slice_sub(value, GRANTEE_HEAD_BYTES, value.n)};
    return OK;
}

enum err grantee_get(const struct store *s, struct account_id a, uint64_t grantee, struct grantee_row *out)
{
    struct key k;
    struct slice value;
    grantee_key(&k, s, a, grantee);
    TRY(store_get(s, &k, &value));
    return grantee_decode(value, out);
}

enum err grantee_last(const struct store *s, struct account_id a, uint64_t *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    *out = 0;
    key_account(&k, s, a, ACCOUNT_GRANTEES);
    TRY(scan_open(&sc, s, &k));
    while ((e = scan_prev(&sc, &rest, &value)) == OK) {
        if (rest.n == sizeof(uint64_t) && get_be64(rest.p) != GRANTEE_ANYONE) {
            *out = get_be64(rest.p);
            return OK;
        }
    }
    return store_optional(e);
}

/* The address may lie in the store. */
static enum err grantee_put(const struct store *s, struct account_id a, uint64_t grantee, const struct grantee_row *row)
{
    struct key k;
    uint8_t value[GRANTEE_HEAD_BYTES + SECRET_NAME_BYTES_MAX];
    ASSERT(row->address.n <= SECRET_NAME_BYTES_MAX);
    put_le32(value, row->folders);
    if (row->address.n > 0) {
        memcpy(value + GRANTEE_HEAD_BYTES, row->address.p, row->address.n);
    }
    grantee_key(&k, s, a, grantee);
    return store_put(s, &k, slice_make(value, GRANTEE_HEAD_BYTES + row->address.n));
}

static enum err grantee_count_up(struct rights_place at, uint64_t grantee, struct slice address,
                                 struct rights_totals *io)
{
    struct grantee_row row = {.folders = 0, .address = address};
    TRY(store_optional(grantee_get(at.store, at.account, grantee, &row)));
    io->grantees += row.folders == 0;
    io->rows++;
    row.folders++;
    return grantee_put(at.store, at.account, grantee, &row);
}

static enum err grantee_count_down(struct rights_place at, uint64_t grantee, struct rights_totals *io)
{
    struct grantee_row row;
    struct key k;
    TRY(store_required(grantee_get(at.store, at.account, grantee, &row)));
    io->rows--;
    if (--row.folders > 0) {
        return grantee_put(at.store, at.account, grantee, &row);
    }
    io->grantees--;
    io->generation++;
    grantee_key(&k, at.store, at.account, grantee);
    return store_del_must(at.store, &k);
}

/* --- one row --- */

static void right_key(struct key *k, struct rights_place at, uint64_t grantee)
{
    key_mailbox(k, at.store, at.account, ACCOUNT_RIGHTS, at.node);
    key_u64(k, grantee);
}

enum err rights_get(struct rights_place at, uint64_t grantee, uint32_t *out)
{
    struct key k;
    uint8_t value[RIGHTS_VALUE_BYTES] = {0};
    right_key(&k, at, grantee);
    TRY(store_optional(store_get_row(at.store, &k, value, sizeof(value))));
    *out = get_le32(value);
    return OK;
}

enum err rights_put(struct rights_place at, uint64_t grantee, struct slice address, uint32_t rights,
                    struct rights_totals *io)
{
    struct key k;
    uint8_t value[RIGHTS_VALUE_BYTES];
    uint32_t before;
    TRY(rights_get(at, grantee, &before));
    if (before == rights) {
        return OK;
    }
    right_key(&k, at, grantee);
    if (rights == 0) {
        TRY(store_del_must(at.store, &k));
        return grantee_count_down(at, grantee, io);
    }
    if (before == 0) {
        TRY(grantee_count_up(at, grantee, address, io));
    }
    put_le32(value, rights);
    return store_put_row(at.store, &k, value, sizeof(value));
}

/* --- walks --- */

enum err rights_decode(struct slice rest, struct slice value, struct rights_row *out)
{
    if (rest.n != RIGHTS_KEY_BYTES || value.n != RIGHTS_VALUE_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct rights_row row = {.node = get_be32(rest.p), .grantee = get_be64(rest.p + 4), .rights = get_le32(value.p)};
    if (row.grantee == 0 || row.rights == 0 || (row.rights & ~RIGHTS_ALL) != 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = row;
    return OK;
}

enum err rights_scan_open(struct scan *sc, struct rights_place from, struct rights_row *out_first)
{
    struct key k;
    struct slice rest;
    struct slice value;
    key_account(&k, from.store, from.account, ACCOUNT_RIGHTS);
    TRY(scan_open(sc, from.store, &k));
    key_u32(&k, from.node);
    TRY(scan_seek(sc, &k, &rest, &value));
    return rights_decode(rest, value, out_first);
}

enum err rights_scan_next(struct scan *sc, struct rights_row *out)
{
    struct slice rest;
    struct slice value;
    TRY(scan_next(sc, &rest, &value));
    return rights_decode(rest, value, out);
}

/* --- all rights on a folder --- */

enum err rights_list_get(struct rights_place at, struct arena *arena, struct rights_list *out)
{
    struct rights_row row;
    uint64_t grantees[RIGHTS_GRANTEES_MAX];
    uint32_t rights[RIGHTS_GRANTEES_MAX];
    size_t n = 0;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    enum err e = rights_scan_open(&sc, at, &row);
    for (; e == OK && row.node == at.node; e = rights_scan_next(&sc, &row)) {
        if (n == RIGHTS_GRANTEES_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        grantees[n] = row.grantee;
        rights[n++] = row.rights;
    }
    TRY(store_optional(e));
    *out = (struct rights_list){.n = n};
    if (n == 0) {
        return OK;
    }
    out->grantees = arena_dup(arena, grantees, n * sizeof(*grantees));
    out->rights = arena_dup(arena, rights, n * sizeof(*rights));
    if (out->grantees == NULL || out->rights == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err rights_drop_all(struct rights_place at, struct arena *arena)
{
    struct rights_list list;
    struct rights_totals totals;
    TRY(rights_list_get(at, arena, &list));
    if (list.n == 0) {
        return OK;
    }
    TRY(rights_totals_get(at.store, at.account, &totals));
    for (size_t i = 0; i < list.n; i++) {
        TRY(rights_put(at, list.grantees[i], slice_str(""), 0, &totals));
    }
    return rights_totals_put(at.store, at.account, &totals);
}

enum err rights_copy_all(struct rights_place from, uint32_t to_node, struct arena *arena)
{
    const struct rights_place to = {.store = from.store, .account = from.account, .node = to_node};
    struct rights_list list;
    struct rights_totals totals;
    TRY(rights_totals_get(from.store, from.account, &totals));
    if (totals.rows == 0) {
        return OK;
    }
    TRY(rights_list_get(from, arena, &list));
    if (list.n == 0 || totals.rows + list.n > RIGHTS_ROWS_MAX) {
        return OK;
    }
    for (size_t i = 0; i < list.n; i++) {
        TRY(rights_put(to, list.grantees[i], slice_str(""), list.rights[i], &totals));
    }
    return rights_totals_put(from.store, from.account, &totals);
}

enum err rights_copy_check(struct rights_place from, size_t copies, struct arena *arena, size_t *io_rows)
{
    struct rights_list list;
    struct rights_totals totals;
    TRY(rights_totals_get(from.store, from.account, &totals));
    if (totals.rows == 0) {
        return OK;
    }
    TRY(rights_list_get(from, arena, &list));
    *io_rows += copies * list.n;
    if (totals.rows + *io_rows > RIGHTS_ROWS_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}
