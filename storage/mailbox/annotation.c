#include "storage/mailbox/annotation.h"

#include "proto/base/scope.h"
#include "storage/mailbox/tree.h"

#define NAME_TAIL_BYTES 3 /* behind a name in a key: a zero and the piece's number */

static void key_small_letters(struct key *k, struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        key_u8(k, ascii_lower(text.p[i]));
    }
}

static void annotation_node_key(struct key *k, struct annotation_place at)
{
    key_mailbox(k, at.store, at.account, ACCOUNT_ANNOTATIONS, at.node);
}

static void annotation_key(struct key *k, struct annotation_place at, struct slice name)
{
    annotation_node_key(k, at);
    key_small_letters(k, name);
    key_u8(k, 0);
}

enum err annotation_place_find(struct annotation_place *io, struct slice mailbox)
{
    struct name_path path;
    struct tree_entry entry = {.node = 0};
    uint32_t parent;
    if (mailbox.n > 0) {
        if (name_split(mailbox, &path) != OK) {
            return ERR_NOTFOUND;
        }
        TRY(tree_find(io->store, io->account, &path, &entry, &parent));
    }
    io->node = entry.node;
    return OK;
}

enum err annotation_get(struct annotation_place at, struct slice name, struct buf *out)
{
    struct key k;
    annotation_key(&k, at, name);
    return store_get_long(at.store, &k, out);
}

enum err annotation_put(struct annotation_place at, struct slice name, struct slice value)
{
    struct key k;
    annotation_key(&k, at, name);
    TRY(store_del_long(at.store, &k));
    return store_put_long(at.store, &k, value);
}

enum err annotation_del(struct annotation_place at, struct slice name)
{
    struct key k;
    annotation_key(&k, at, name);
    return store_del_long(at.store, &k);
}

/* --- walks --- */

enum err annotation_piece_decode(struct slice rest, struct annotation_piece *out)
{
    size_t n = slice_find(rest, 0);
    if (n == 0 || n > METADATA_NAME_BYTES_MAX || rest.n != n + NAME_TAIL_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct annotation_piece){.name = slice_sub(rest, 0, n), .number = get_be16(rest.p + n + 1)};
    return OK;
}

enum err annotation_next(struct annotation_place at, struct slice prefix, struct slice after, struct slice *out_name)
{
    struct key node;
    struct slice rest;
    struct slice value;
    struct annotation_piece piece;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    annotation_node_key(&node, at);
    struct key from = node;
    if (after.n > 0) {
        key_small_letters(&from, after);
        key_u8(&from, 1); /* behind all its pieces */
    } else {
        key_small_letters(&from, prefix);
    }
    TRY(scan_open(&sc, at.store, &node));
    TRY(scan_seek(&sc, &from, &rest, &value));
    TRY(annotation_piece_decode(rest, &piece));
    if (!slice_ieq(slice_sub(piece.name, 0, prefix.n), prefix)) {
        return ERR_NOTFOUND;
    }
    *out_name = piece.name;
    return OK;
}

/* --- use --- */

void annotation_use_add(struct annotation_use *io, const struct annotation_piece *piece, struct slice value)
{
    io->bytes += (uint32_t)value.n;
    if (piece->number == 0) {
        io->entries++;
        io->bytes += (uint32_t)piece->name.n;
    }
}

enum err annotation_folder_use(struct annotation_place at, struct annotation_use *out)
{
    struct key node;
    struct slice rest;
    struct slice value;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    *out = (struct annotation_use){.entries = 0};
    annotation_node_key(&node, at);
    TRY(scan_open(&sc, at.store, &node));
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        struct annotation_piece piece;
        TRY(annotation_piece_decode(rest, &piece));
        annotation_use_add(out, &piece, value);
    }
    return store_optional(e);
}

enum err annotation_totals_get(const struct store *s, struct account_id a, struct annotation_use *out)
{
    struct key k;
    uint8_t row[ANNOTATION_TOTALS_BYTES] = {0};
    key_account(&k, s, a, ACCOUNT_ANNOTATIONS);
    TRY(store_optional(store_get_row(s, &k, row, sizeof(row))));
    *out = (struct annotation_use){.entries = get_le32(row), .bytes = get_le32(row + 4)};
    return OK;
}

enum err annotation_totals_put(const struct store *s, struct account_id a, struct annotation_use totals)
{
    struct key k;
    uint8_t row[ANNOTATION_TOTALS_BYTES];
    key_account(&k, s, a, ACCOUNT_ANNOTATIONS);
    if (totals.entries == 0) {
        return store_del_any(s, &k);
    }
    put_le32(row, totals.entries);
    put_le32(row + 4, totals.bytes);
    return store_put_row(s, &k, row, sizeof(row));
}

/* --- all entries of a folder --- */

enum err annotation_drop_all(struct annotation_place at)
{
    struct annotation_use totals;
    struct annotation_use use;
    struct key node;
    uint32_t budget = UINT32_MAX;
    bool done;
    TRY(annotation_folder_use(at, &use));
    if (use.entries == 0) {
        return OK;
    }
    TRY(annotation_totals_get(at.store, at.account, &totals));
    annotation_node_key(&node, at);
    TRY(store_del_range(at.store, &node, &budget, &done));
    totals.entries -= use.entries;
    totals.bytes -= use.bytes;
    return annotation_totals_put(at.store, at.account, totals);
}

static enum err totals_with_copy(struct annotation_place from, struct annotation_use *out)
{
    struct annotation_use use;
    TRY(annotation_folder_use(from, &use));
    TRY(annotation_totals_get(from.store, from.account, out));
    out->entries += use.entries;
    out->bytes += use.bytes;
    return OK;
}

enum err annotation_copy_check(struct annotation_place from)
{
    struct annotation_use totals;
    TRY(totals_with_copy(from, &totals));
    if (totals.entries > METADATA_ACCOUNT_ENTRIES_MAX || totals.bytes > METADATA_ACCOUNT_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err annotation_copy_all(struct annotation_place from, uint32_t to_node)
{
    struct annotation_place to = {.store = from.store, .account = from.account, .node = to_node};
    struct annotation_use totals;
    uint8_t scratch[METADATA_NAME_BYTES_MAX] = {0}; /* a put may move what lies in the store */
    struct slice name = slice_make(scratch, 0);
    struct slice next;
    enum err e;
    SCOPED_BUF(value, SIZE_MAX / 2);
    TRY(totals_with_copy(from, &totals));
    while ((e = annotation_next(from, slice_make(NULL, 0), name, &next)) == OK) {
        memcpy(scratch, next.p, next.n);
        name.n = next.n;
        buf_reset(&value);
        TRY(store_required(annotation_get(from, name, &value)));
        TRY(annotation_put(to, name, buf_slice(&value)));
    }
    TRY(store_optional(e));
    return annotation_totals_put(from.store, from.account, totals);
}
