/* OpImportFolder: makes, replaces or deletes a folder of a remote account, stores its change token, or subscribes to a
 * name. A name counts by its octets, since a source may have two spellings of one name. ERR_INVAL, ERR_LIMIT,
 * ERR_NOTFOUND, and the errors of import_op_account. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/apply/account/folder_op.h"
#include "storage/apply/account/import_op.h"
#include "storage/apply/context/op_internal.h"

struct import_folder_plan {
    struct import_target target; /* its mailbox is the one that has the name, or NULL */
    struct slice name;
    struct folder_place place;
    bool makes;

    /* The operation that does the work of the other actions. */
    const struct storage_op *other;
    union {
        Pb__OpMailboxDelete remove;
        Pb__OpMailboxSubscribe subscribe;
    } other_request;
    void *other_plan;
};

static enum err find_named(struct op_context *ox, const Pb__OpImportFolder *req, struct import_folder_plan *p)
{
    TRY(name_canonical(ox->arena, slice_str(req->name), &p->name));
    TRY(name_split(p->name, &p->place.path));
    TRY(folder_place_find(ox, p->target.account, &p->place));
    if (!folder_place_has_mailbox(&p->place)) {
        return OK;
    }
    return store_required(op_mailbox(ox, p->target.account, p->place.at.mailbox, &p->target.mailbox));
}

static bool has_copy(const Pb__OpImportFolder *req, const struct import_target *t)
{
    return t->mailbox != NULL && remote_has_copy(t->remote, &t->mailbox->row) &&
           t->mailbox->row.uidvalidity == req->uidvalidity;
}

static enum err plan_put(struct op_context *ox, const Pb__OpImportFolder *req, struct import_folder_plan *p)
{
    if (req->uidvalidity == 0 || req->uidnext == 0 || req->special_use > SPECIAL_USE_TRASH ||
        req->base_modseq >= IMPORT_BASE_MAX) {
        return ERR_INVAL;
    }
    TRY(find_named(ox, req, p));
    p->makes = req->replace || !has_copy(req, &p->target);
    if (!p->makes) {
        return OK;
    }
    return folder_room(ox, p->target.account, p->place.path.n - p->place.depth);
}

static enum err plan_change_token(struct op_context *ox, const Pb__OpImportFolder *req, struct import_folder_plan *p)
{
    if (req->change_token.len > IMPORT_CHANGE_TOKEN_BYTES_MAX) {
        return ERR_LIMIT;
    }
    TRY(find_named(ox, req, p));
    if (!has_copy(req, &p->target)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err plan_other(struct op_context *ox, enum method method, struct import_folder_plan *p)
{
    p->other = storage_op_find(method);
    return op_prepare(ox, p->other, &p->other_request, &p->other_plan);
}

static enum err plan_remove(struct op_context *ox, const Pb__OpImportFolder *req, struct import_folder_plan *p)
{
    Pb__OpMailboxDelete *op = &p->other_request.remove;
    TRY(find_named(ox, req, p));
    if (name_is_inbox(&p->place.path)) {
        return ERR_INVAL;
    }
    if (p->place.depth < p->place.path.n) { /* OpMailboxDelete would find another spelling */
        return ERR_NOTFOUND;
    }
    pb__op_mailbox_delete__init(op);
    op->account = req->account;
    op->name = req->name;
    return plan_other(ox, METHOD_MAILBOX_DELETE, p);
}

static enum err plan_subscription(struct op_context *ox, const Pb__OpImportFolder *req, struct import_folder_plan *p)
{
    Pb__OpMailboxSubscribe *op = &p->other_request.subscribe;
    pb__op_mailbox_subscribe__init(op);
    op->account = req->account;
    op->name = req->name;
    op->subscribed = req->action == PB__OP_IMPORT_FOLDER__ACTION__SUBSCRIBE;
    return plan_other(ox, METHOD_MAILBOX_SUBSCRIBE, p);
}

static enum err import_folder_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpImportFolder *req = request;
    struct import_folder_plan *p = plan;
    TRY(import_op_account(ox, req->account, req->freeze_id, &p->target));
    switch ((int)req->action) {
    case PB__OP_IMPORT_FOLDER__ACTION__PUT:
        return plan_put(ox, req, p);
    case PB__OP_IMPORT_FOLDER__ACTION__CHANGE_TOKEN:
        return plan_change_token(ox, req, p);
    case PB__OP_IMPORT_FOLDER__ACTION__REMOVE:
        return plan_remove(ox, req, p);
    case PB__OP_IMPORT_FOLDER__ACTION__SUBSCRIBE:
    case PB__OP_IMPORT_FOLDER__ACTION__UNSUBSCRIBE:
        return plan_subscription(ox, req, p);
    default:
        return ERR_INVAL;
    }
}

/* --- PUT --- */

static enum err add_noselect_parents(struct op_context *ox, struct op_account *a, struct folder_place *place)
{
    uint32_t parent = place->at.node;
    for (size_t i = place->depth; i + 1 < place->path.n; i++) {
        const struct tree_entry entry = {.node = a->row.next_mailbox++};
        TRY(tree_put(&ox->store, a->id, parent, place->path.part[i], entry));
        a->row.nodes++;
        parent = entry.node;
    }
    return folder_place_find(ox, a, place);
}

/* An earlier period has left a row of this folder if the user has deleted its mailbox. */
static enum err forget_earlier(struct op_context *ox, const Pb__OpImportFolder *req, const struct import_folder_plan *p)
{
    struct imported_folder f;
    SCOPED_BUF(row, IMPORTED_ROW_BYTES_MAX);
    enum err e = imported_find(&ox->store, p->target.account->id, req->uidvalidity, p->name, &row, &f);
    if (e != OK) {
        return store_optional(e);
    }
    return imported_del(&ox->store, p->target.account->id, f.id);
}

/* The mailbox takes the entry's MODSEQ, which is above all that the account has shown. It copies no rights, and one
 * that replaces another finds the rights and annotations at its node. */
static enum err mailbox_make(struct op_context *ox, const Pb__OpImportFolder *req, struct import_folder_plan *p)
{
    struct import_target *t = &p->target;
    struct account_row *acct = &t->account->row;
    acct->modseq = u64_max(acct->modseq + 1, req->base_modseq) - 1;
    if (t->mailbox != NULL) {
        TRY(folder_hide(ox, t->mailbox, p->name));
    }
    TRY(forget_earlier(ox, req, p));
    TRY(add_noselect_parents(ox, t->account, &p->place));
    p->place.is_private = true;
    p->place.is_imported = true;
    TRY(folder_make_at(ox, t->account, &p->place, req->special_use, &t->mailbox));
    t->mailbox->row.uidvalidity = req->uidvalidity;
    t->mailbox->row.imported = t->remote->period;
    if (req->uidvalidity < IMPORTED_UIDVALIDITY_HIGH) {
        acct->uidvalidity = u32_max(acct->uidvalidity, req->uidvalidity);
    }
    if (name_is_inbox(&p->place.path)) {
        acct->inbox = t->mailbox->id;
    }
    return OK;
}

static enum err commit_put(struct op_context *ox, const Pb__OpImportFolder *req, struct import_folder_plan *p,
                           struct buf *result)
{
    Pb__OpImportFolderResult answer = PB__OP_IMPORT_FOLDER_RESULT__INIT;
    if (p->makes) {
        TRY(mailbox_make(ox, req, p));
    }
    struct op_mailbox *m = p->target.mailbox;
    struct mailbox_work w = import_op_work(ox, m);
    TRY(message_skip_uids(&w, req->uidnext));
    m->row.special_use = req->special_use;
    const struct imported_folder f = {.id = {req->uidvalidity, m->id}, .mark = m->row.uidnext, .name = p->name};
    TRY(imported_put(&ox->store, m->account->id, &f));
    answer.mailbox = m->id;
    answer.base_modseq = m->row.created_modseq;
    answer.made = p->makes;
    return pb_pack(&answer.base, result);
}

static enum err import_folder_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpImportFolder *req = request;
    struct import_folder_plan *p = plan;
    if (p->other != NULL) {
        return p->other->commit(ox, &p->other_request, p->other_plan, result);
    }
    if (req->action == PB__OP_IMPORT_FOLDER__ACTION__CHANGE_TOKEN) {
        return import_op_change_token_set(ox, p->target.mailbox, pb_slice(req->change_token));
    }
    return commit_put(ox, req, p, result);
}

STORAGE_OP(import_folder) = {
    .method = METHOD_IMPORT_FOLDER,
    .grows = true,
    .level = LEVEL_MIGRATION,
    .plan_bytes = sizeof(struct import_folder_plan),
    .prepare = import_folder_prepare,
    .commit = import_folder_commit,
};
