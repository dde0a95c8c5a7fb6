/* OpArchiveDead: adds, renews or deletes the row of a dead pack. ERR_INVAL, and the errors in archive.proto. */
#include "storage/apply/context/op.h"
#include "storage/mailbox/archive_location.h"

static enum err archive_dead_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpArchiveDead *req = request;
    struct archive_pack *pack = plan;
    if ((unsigned)req->step > PB__OP_ARCHIVE_DEAD__STEP__FORGET || ox->head.shard.v == 0 || req->owner == 0 ||
        req->owner == UINT64_MAX) {
        return ERR_INVAL;
    }
    TRY(archive_name_make(req->owner, pb_slice(req->pack), &pack->name));
    const enum err e = archive_pack_get(&ox->store, ARCHIVE_DEAD, &pack->name, pack);
    if (req->step == PB__OP_ARCHIVE_DEAD__STEP__ADOPT && e == ERR_NOTFOUND) {
        pack->state = ARCHIVE_PACK_DEAD;
        pack->bytes = req->bytes;
        return OK;
    }
    TRY(e);
    if (req->step == PB__OP_ARCHIVE_DEAD__STEP__ADOPT) {
        return ERR_EXISTS;
    }
    if (pack->state_ms != req->died_ms) {
        return ERR_STALE;
    }
    pack->state_ms = ox->head.entry_ms;
    return OK;
}

static enum err archive_dead_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpArchiveDead *req = request;
    (void)result;
    ox->changed = true;
    if (req->step == PB__OP_ARCHIVE_DEAD__STEP__FORGET) {
        return archive_pack_del(&ox->store, plan);
    }
    return archive_pack_put(&ox->store, plan);
}

STORAGE_OP(archive_dead) = {
    .method = METHOD_ARCHIVE_DEAD,
    .level = LEVEL_ARCHIVE,
    .plan_bytes = sizeof(struct archive_pack),
    .prepare = archive_dead_prepare,
    .commit = archive_dead_commit,
};
