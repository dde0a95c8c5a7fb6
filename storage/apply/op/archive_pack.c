/* OpArchivePack: takes a pack from one state to the next. ERR_INVAL, and the errors in archive.proto. */
#include "proto/base/plant.h"
#include "storage/apply/context/op.h"
#include "storage/mailbox/archive_location.h"

static enum err open_prepare(const struct op_context *ox, const Pb__OpArchivePack *req, struct archive_pack *pack)
{
    const enum err e = archive_pack_get(&ox->store, ARCHIVE_PACKS, &pack->name, pack);
    if (e == OK) {
        return ERR_EXISTS;
    }
    TRY(store_optional(e));
    if (req->sha256.len != sizeof(pack->sha256) || req->bytes == 0 || req->contents.len == 0) {
        return ERR_INVAL;
    }
    memcpy(pack->sha256, req->sha256.data, sizeof(pack->sha256));
    pack->bytes = req->bytes;
    pack->state = ARCHIVE_PACK_UPLOADING;
    pack->state_ms = ox->head.entry_ms;
    return OK;
}

static enum err state_enter(const struct op_context *ox, struct archive_pack *pack, enum archive_pack_state state)
{
    if (pack->state >= state) {
        return ERR_STALE;
    }
    pack->state = (uint16_t)state;
    pack->state_ms = ox->head.entry_ms;
    return OK;
}

static enum err archive_pack_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpArchivePack *req = request;
    struct archive_pack *pack = plan;
    if ((unsigned)req->step > PB__OP_ARCHIVE_PACK__STEP__KILL || req->copies > UINT16_MAX) {
        return ERR_INVAL;
    }
    TRY(archive_name_make(req->account, pb_slice(req->pack), &pack->name));
    TRY(archive_account_check(&ox->store, pack->name.account));
    if (req->step == PB__OP_ARCHIVE_PACK__STEP__OPEN) {
        return open_prepare(ox, req, pack);
    }
    TRY(archive_pack_get(&ox->store, ARCHIVE_PACKS, &pack->name, pack));
    if (req->step == PB__OP_ARCHIVE_PACK__STEP__UPLOADED) {
        return state_enter(ox, pack, ARCHIVE_PACK_UPLOADED);
    }
    if (req->step == PB__OP_ARCHIVE_PACK__STEP__CLOSE) {
        TRY(state_enter(ox, pack, ARCHIVE_PACK_CLOSED));
    }
    if (pack->state != ARCHIVE_PACK_CLOSED) {
        return ERR_STALE;
    }
    if (req->step != PB__OP_ARCHIVE_PACK__STEP__KILL) {
        pack->copies = (uint16_t)req->copies;
    } else if (pack->emails > 0 && !planted(PLANT_ARCHIVE_KEPT_UNSEEN) && !planted(PLANT_ARCHIVE_FAILED_DIES)) {
        return ERR_NONEMPTY;
    }
    return OK;
}

static enum err archive_pack_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpArchivePack *req = request;
    const struct archive_pack *pack = plan;
    struct key k;
    (void)result;
    ox->changed = true;
    if (req->step == PB__OP_ARCHIVE_PACK__STEP__KILL) {
        return archive_pack_kill(&ox->store, *pack, ox->head.entry_ms);
    }
    if (req->step == PB__OP_ARCHIVE_PACK__STEP__OPEN) {
        archive_pack_key(&k, &ox->store, ARCHIVE_CONTENTS, &pack->name);
        TRY(store_put_long(&ox->store, &k, pb_slice(req->contents)));
    }
    return archive_pack_put(&ox->store, pack);
}

STORAGE_OP(archive_pack) = {
    .method = METHOD_ARCHIVE_PACK,
    .level = LEVEL_ARCHIVE,
    .plan_bytes = sizeof(struct archive_pack),
    .prepare = archive_pack_prepare,
    .commit = archive_pack_commit,
};
