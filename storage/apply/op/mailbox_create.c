/* OpMailboxCreate: also for a \NoSelect name, which gets a mailbox again. Missing parents become mailboxes. ERR_EXISTS,
 * ERR_INVAL, ERR_LIMIT. */
#include "storage/apply/account/folder_op.h"
#include "storage/apply/account/remote_op.h"

struct mailbox_create_plan {
    struct op_account *account;
    struct folder_place place;
};

/* A guest hears that a folder exists only where it could make one. */
static enum err check_place(struct op_context *ox, const Pb__OpMailboxCreate *req, const struct mailbox_create_plan *p)
{
    const struct folder_place *place = &p->place;
    const bool has_node = place->depth == place->path.n;
    const bool exists = folder_place_has_mailbox(place);
    const size_t makes = has_node ? !exists : place->path.n - place->depth;
    size_t rows = 0;
    uint32_t rights;
    uint32_t nearest;
    TRY(folder_nearest(ox, p->account, &place->path, place->depth, &nearest));
    TRY(guest_rights(&ox->store, ox->guest, nearest, &rights));
    if (ox->guest != NULL &&
        (req->special_use != SPECIAL_USE_NONE || place->is_private || (req->needed_rights & ~rights) != 0)) {
        return ERR_PERM;
    }
    TRY(folder_may_make(ox, p->account, nearest, place->is_private ? 0 : makes, &rows));
    if (exists) {
        return ERR_EXISTS;
    }
    return OK;
}

static enum err mailbox_create_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpMailboxCreate *req = request;
    struct mailbox_create_plan *p = plan;
    if (req->special_use > SPECIAL_USE_TRASH) {
        return ERR_INVAL;
    }
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(remote_op_guard_folders(ox, p->account));
    TRY(op_name(ox, p->account, req->name, &p->place.path));
    TRY(folder_place_find(ox, p->account, &p->place));
    p->place.is_private = ox->head.level >= LEVEL_SHARES && req->no_rights;
    TRY(check_place(ox, req, p));
    return folder_room(ox, p->account, p->place.path.n - p->place.depth);
}

static enum err mailbox_create_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpMailboxCreate *req = request;
    const struct mailbox_create_plan *p = plan;
    struct op_mailbox *m;
    Pb__OpMailboxCreateResult answer = PB__OP_MAILBOX_CREATE_RESULT__INIT;
    TRY(folder_make_at(ox, p->account, &p->place, req->special_use, &m));
    answer.mailbox = m->id;
    answer.mailbox_objectid = pb_bytes(slice_make(m->row.objectid, sizeof(m->row.objectid)));
    answer.uidvalidity = m->row.uidvalidity;
    return pb_pack(&answer.base, result);
}

STORAGE_OP(mailbox_create) = {
    .method = METHOD_MAILBOX_CREATE,
    .access = {.filters = true},
    .grows = true,
    .level = LEVEL_SHARES,
    .level_field = 4, /* no_rights */
    .plan_bytes = sizeof(struct mailbox_create_plan),
    .prepare = mailbox_create_prepare,
    .commit = mailbox_create_commit,
};
