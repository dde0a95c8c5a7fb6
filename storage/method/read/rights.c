/* ReadRights: the rights on one mailbox, an account's grantees, or a page of all its rights. Packed messages that
 * follow each other are one message, so each part is appended as a reply of its own. ERR_NOTFOUND, ERR_INVAL.
 * The pages can also be read of an account that is removed and kept. */
#include "storage/mailbox/rights.h"

#include "proto/base/scope.h"
#include "storage/mailbox/share_pointer.h"
#include "storage/mailbox/spelling.h"
#include "storage/method/read.h"

/* A page that has reached this size takes no further folder, so the largest one always fits. */
#define PAGE_FULL_BYTES (REPLY_BYTES_MAX - NAME_BYTES_MAX - 16 * RIGHTS_GRANTEES_MAX)

static enum err grantee_append(struct arena *arena, uint64_t grantee, struct slice address, struct buf *meta)
{
    Pb__ReadRightsResult part = PB__READ_RIGHTS_RESULT__INIT;
    Pb__AccountPointer *one;
    TRY(account_pointer_new(arena, grantee, address, &one));
    part.grantees = &one;
    part.n_grantees = 1;
    return pb_pack(&part.base, meta);
}

/* only: 0 for all. */
static enum err grantees_append(struct rights_place at, uint64_t only, struct arena *arena, struct buf *meta)
{
    struct key k;
    struct slice rest;
    struct slice value;
    struct grantee_row row;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    if (only != 0) {
        e = grantee_get(at.store, at.account, only, &row);
        return e == OK ? grantee_append(arena, only, row.address, meta) : store_optional(e);
    }
    key_account(&k, at.store, at.account, ACCOUNT_GRANTEES);
    TRY(scan_open(&sc, at.store, &k));
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        if (rest.n != sizeof(uint64_t)) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(grantee_decode(value, &row));
        TRY(grantee_append(arena, get_be64(rest.p), row.address, meta));
    }
    return store_optional(e);
}

static enum err folder_append(struct rights_place at, const struct rights_list *list, struct buf *meta)
{
    Pb__ReadRightsResult part = PB__READ_RIGHTS_RESULT__INIT;
    Pb__FolderRights folder = PB__FOLDER_RIGHTS__INIT;
    Pb__FolderRights *one = &folder;
    SCOPED_BUF(name, SIZE_MAX / 2);
    TRY(tree_path(at.store, at.account, at.node, &name));
    TRY(buf_append_u8(&name, 0));
    folder.name = (char *)(uintptr_t)buf_slice(&name).p;
    folder.grantees = list->grantees;
    folder.rights = list->rights;
    folder.n_grantees = folder.n_rights = list->n;
    part.folders = &one;
    part.n_folders = 1;
    return pb_pack(&part.base, meta);
}

static enum err mailbox_append(struct rights_place at, const char *name, struct arena *arena, struct buf *meta)
{
    struct slice spelled;
    struct name_path path;
    struct tree_entry entry;
    struct rights_list list;
    uint32_t parent;
    TRY(spelling_find(at.store, at.account, slice_str(name), arena, &spelled));
    TRY(name_split(spelled, &path));
    TRY(tree_find(at.store, at.account, &path, &entry, &parent));
    if (entry.mailbox == 0) {
        return ERR_NOTFOUND;
    }
    at.node = entry.node;
    TRY(rights_list_get(at, arena, &list));
    for (size_t i = 0; i < list.n; i++) {
        TRY(grantees_append(at, list.grantees[i], arena, meta));
    }
    return folder_append(at, &list, meta);
}

/* Moves to the first node from this one on that has rights. ERR_NOTFOUND. */
static enum err node_seek(struct rights_place *io)
{
    struct rights_row row;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(rights_scan_open(&sc, *io, &row));
    io->node = row.node;
    return OK;
}

static enum err page_append(struct rights_place at, struct arena *arena, struct buf *meta, uint32_t *out_next)
{
    enum err e;
    while ((e = node_seek(&at)) == OK) {
        struct rights_list list;
        if (meta->len >= PAGE_FULL_BYTES) {
            *out_next = at.node;
            return OK;
        }
        TRY(rights_list_get(at, arena, &list));
        TRY(folder_append(at, &list, meta));
        if (++at.node == 0) {
            return ERR_HERE(ERR_CORRUPT);
        }
    }
    return store_optional(e);
}

static enum err rights_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                           struct buf *attach)
{
    const Pb__ReadRights *req = (const Pb__ReadRights *)request;
    const struct store s = method_store(rc);
    const struct rights_place at = {.store = &s, .account = {req->account}, .node = req->from_node};
    struct account_row row;
    struct rights_totals totals;
    Pb__ReadRightsResult answer = PB__READ_RIGHTS_RESULT__INIT;
    (void)attach;
    TRY(account_get(&s, at.account, &row));
    if (row.state != ACCOUNT_RESTORABLE || req->scope != PB__READ_RIGHTS__SCOPE__ALL) {
        TRY(account_readable(row.state));
    }
    if (req->scope == PB__READ_RIGHTS__SCOPE__MAILBOX) {
        TRY(mailbox_append(at, req->mailbox, rc->arena, meta));
    } else if (rc->guest != NULL) {
        return ERR_PERM;
    } else if (req->scope == PB__READ_RIGHTS__SCOPE__GRANTEES) {
        TRY(grantees_append(at, req->grantee, rc->arena, meta));
    } else if (req->scope == PB__READ_RIGHTS__SCOPE__ALL) {
        TRY(page_append(at, rc->arena, meta, &answer.next_node));
    } else {
        return ERR_INVAL;
    }
    TRY(rights_totals_get(&s, at.account, &totals));
    answer.generation = totals.generation;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(rights) = {
    .method = METHOD_RIGHTS,
    .access = {.needs = {{.name = "mailbox", .all = RIGHT_ADMIN}}},
    .run = rights_run,
};
