/* OpImportFiles: removes and stores entries about the files of an account's source. ERR_INVAL, ERR_LIMIT, and the
 * errors of import_op_account or import_op_switched. */
#include "storage/apply/account/import_op.h"
#include "storage/mailbox/imported_file.h"

static enum err import_files_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpImportFiles *req = request;
    if (ox->head.level < LEVEL_LATE_FILES) {
        return ERR_UNSUPPORTED;
    }
    if (req->remove.len % IMPORT_FILE_BYTES != 0 || req->add.len % IMPORT_FILE_BYTES != 0) {
        return ERR_INVAL;
    }
    if ((req->remove.len + req->add.len) / IMPORT_FILE_BYTES > IMPORT_FILES_MAX) {
        return ERR_LIMIT;
    }
    if (req->freeze_id == 0) {
        return import_op_switched(ox, req->account, plan);
    }
    return import_op_account(ox, req->account, req->freeze_id, plan);
}

static enum err import_files_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpImportFiles *req = request;
    struct op_account *a = ((struct import_target *)plan)->account;
    (void)result;
    for (size_t at = 0; at < req->remove.len; at += IMPORT_FILE_BYTES) {
        TRY(imported_file_del(&ox->store, a->id, req->remove.data + at));
    }
    for (size_t at = 0; at < req->add.len; at += IMPORT_FILE_BYTES) {
        TRY(imported_file_put(&ox->store, a->id, req->add.data + at));
    }
    a->row.modseq++; /* as in import_op_work */
    a->dirty = true;
    ox->changed = true;
    return OK;
}

STORAGE_OP(import_files) = {
    .method = METHOD_IMPORT_FILES,
    .grows = true,
    .level = LEVEL_LATE_FILES,
    .plan_bytes = sizeof(struct import_target),
    .prepare = import_files_prepare,
    .commit = import_files_commit,
};
