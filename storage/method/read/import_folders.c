/* ReadImportFolders: an account's folders with what the importer has to know of them, or the source's folders as the
 * import has left them, or the entries about its files. ERR_NOTFOUND, ERR_INVAL. */
#include "proto/base/scope.h"
#include "storage/mailbox/imported.h"
#include "storage/mailbox/imported_file.h"
#include "storage/mailbox/remote.h"
#include "storage/mailbox/tree.h"
#include "storage/method/read.h"

#define FOLDER_NUMBERS_BYTES 80 /* at least what an ImportedFolder takes beside its name and its change token */
#define PAGE_BYTES (REPLY_BYTES_MAX - 2 * (IMPORTED_ROW_BYTES_MAX + FOLDER_NUMBERS_BYTES)) /* one more, and `next` */
#define PAGE_FOLDERS_MAX (PAGE_BYTES / FOLDER_NUMBERS_BYTES + 1)
#define LATE_POSITION_BYTES 8

struct import_folders_listing {
    struct store store;
    struct account_id account;
    struct arena *arena;
    Pb__Remote *remote;
    struct buf row; /* of the imported folder that was read last */
    struct buf files;
    size_t bytes;
    Pb__ReadImportFoldersResult answer;
};

static void listing_fini(struct import_folders_listing *l)
{
    buf_fini(&l->row);
    buf_fini(&l->files);
}

static bool listing_is_full(const struct import_folders_listing *l)
{
    return l->bytes >= PAGE_BYTES;
}

static enum err listing_add(struct import_folders_listing *l, struct slice name, struct slice change_token,
                            Pb__ImportedFolder *f)
{
    f->name = arena_slice_str(l->arena, name);
    f->change_token = pb_bytes(slice_make(arena_slice_str(l->arena, change_token), change_token.n));
    Pb__ImportedFolder *added = arena_dup(l->arena, f, sizeof(*f));
    if (f->name == NULL || f->change_token.data == NULL || added == NULL) {
        return ERR_NOMEM;
    }
    l->answer.folders[l->answer.n_folders++] = added;
    l->bytes += name.n + change_token.n + FOLDER_NUMBERS_BYTES;
    return OK;
}

static enum err list_folder(struct import_folders_listing *l, const struct tree_item *item)
{
    Pb__ImportedFolder f = PB__IMPORTED_FOLDER__INIT;
    struct imported_folder imported = {.change_token = slice_str("")};
    struct mailbox_row row;
    if (item->entry.mailbox == 0) {
        return listing_add(l, item->path, imported.change_token, &f);
    }
    TRY(store_required(mailbox_get_live(&l->store, l->account, item->entry.mailbox, &row)));
    f.mailbox = item->entry.mailbox;
    f.uidvalidity = row.uidvalidity;
    f.uidnext = row.uidnext;
    f.messages = row.messages;
    f.special_use = row.special_use;
    f.modseq = row.modseq;
    if (remote_has_copy(l->remote, &row)) {
        const struct imported_id id = {row.uidvalidity, item->entry.mailbox};
        TRY(store_required(imported_get(&l->store, l->account, id, &l->row, &imported)));
        f.base_modseq = row.created_modseq;
    }
    return listing_add(l, item->path, imported.change_token, &f);
}

/* A page begins behind a name. */
static enum err list_folders(struct import_folders_listing *l, struct slice after)
{
    struct name_path path;
    struct tree_item item;
    SCOPED(tree_scan_close) struct tree_scan walk = {.store = NULL};
    tree_scan_open(&walk, &l->store, l->account, 0);
    if (after.n > 0) {
        TRY(name_split(after, &path));
        TRY(tree_scan_skip(&walk, &path));
    }
    while (!listing_is_full(l)) {
        enum err e = tree_scan_next(&walk, &item);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(list_folder(l, &item));
    }
    l->answer.next = pb_bytes(slice_str(l->answer.folders[l->answer.n_folders - 1]->name));
    return OK;
}

/* A page begins behind le32 UIDVALIDITY and le32 mailbox. */
static enum err list_late(struct import_folders_listing *l, struct slice after, uint8_t next[LATE_POSITION_BYTES])
{
    struct imported_id at = {.uidvalidity = 0};
    if (after.n == LATE_POSITION_BYTES) {
        at = (struct imported_id){get_le32(after.p), get_le32(after.p + 4)};
    } else if (after.n != 0) {
        return ERR_INVAL;
    }
    while (!listing_is_full(l)) {
        Pb__ImportedFolder f = PB__IMPORTED_FOLDER__INIT;
        struct imported_folder imported;
        enum err e = imported_next(&l->store, l->account, &at);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(store_required(imported_get(&l->store, l->account, at, &l->row, &imported)));
        f.uidvalidity = at.uidvalidity;
        f.uidnext = imported.mark;
        TRY(listing_add(l, imported.name, imported.change_token, &f));
    }
    put_le32(next, at.uidvalidity);
    put_le32(next + 4, at.mailbox);
    l->answer.next = pb_bytes(slice_make(next, LATE_POSITION_BYTES));
    return OK;
}

/* A page begins behind a key. */
static enum err list_files(struct import_folders_listing *l, struct slice after)
{
    if (after.n != 0 && after.n != IMPORT_FILE_KEY_BYTES) {
        return ERR_INVAL;
    }
    TRY(imported_file_list(&l->store, l->account, after, IMPORT_FILES_MAX, &l->files));
    const struct slice page = buf_slice(&l->files);
    l->answer.files = pb_bytes(page);
    if (page.n / IMPORT_FILE_BYTES == IMPORT_FILES_MAX) {
        l->answer.next = pb_bytes(slice_make(page.p + page.n - IMPORT_FILE_BYTES, IMPORT_FILE_KEY_BYTES));
    }
    return OK;
}

static enum err import_folders_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                   struct buf *attach)
{
    const Pb__ReadImportFolders *req = (const Pb__ReadImportFolders *)request;
    struct account_row row;
    uint8_t next[LATE_POSITION_BYTES];
    SCOPED(listing_fini)
    struct import_folders_listing l = {.store = method_store(rc),
                                       .account = {req->account},
                                       .arena = rc->arena,
                                       .answer = PB__READ_IMPORT_FOLDERS_RESULT__INIT};
    (void)attach;
    buf_init(&l.row, IMPORTED_ROW_BYTES_MAX);
    buf_init(&l.files, REPLY_BYTES_MAX);
    TRY(account_get_live(&l.store, l.account, &row));
    TRY(remote_get(&l.store, l.account, rc->wall_ms, rc->arena, &l.remote));
    l.answer.folders = arena_alloc(rc->arena, PAGE_FOLDERS_MAX * sizeof(Pb__ImportedFolder *));
    TRY_ALLOC(l.answer.folders);
    if (req->files) {
        TRY(list_files(&l, pb_slice(req->after)));
    } else if (req->late) {
        TRY(list_late(&l, pb_slice(req->after), next));
    } else {
        TRY(list_folders(&l, pb_slice(req->after)));
    }
    return pb_pack(&l.answer.base, meta);
}

STORAGE_METHOD(import_folders) = {
    .method = METHOD_IMPORT_FOLDERS,
    .run = import_folders_run,
};
