/* OpMailboxDelete: hides the mailbox and frees its quota at once; OpPurge deletes its rows in steps. With children the
 * name stays as \NoSelect. ERR_PERM (INBOX), ERR_NOTFOUND, ERR_NONEMPTY (\NoSelect with children: RFC 3501, 6.3.4). */
#include "storage/apply/account/folder_event.h"
#include "storage/apply/account/folder_op.h"
#include "storage/apply/account/remote_op.h"
#include "storage/mailbox/annotation.h"
#include "storage/mailbox/rights.h"

struct mailbox_delete_plan {
    struct op_account *account;
    struct slice name;
    struct name_path path;
    struct tree_entry at;
    uint32_t parent;
    bool has_children;
    struct op_mailbox *mailbox; /* NULL: \NoSelect */
};

static enum err mailbox_delete_check(struct op_context *ox, struct mailbox_delete_plan *p)
{
    if (name_is_inbox(&p->path)) {
        return ERR_PERM;
    }
    TRY(tree_find(&ox->store, p->account->id, &p->path, &p->at, &p->parent));
    TRY(tree_has_children(&ox->store, p->account->id, p->at.node, &p->has_children));
    if (p->at.mailbox != 0) {
        TRY(store_required(op_mailbox(ox, p->account, p->at.mailbox, &p->mailbox)));
        if (p->mailbox->row.filling > 0) { /* The missing rows could not be kept for undelete. */
            ox->unrecorded = true;
            return ERR_UNAVAILABLE;
        }
        return OK;
    }
    if (p->has_children) {
        return ERR_NONEMPTY;
    }
    return OK;
}

static enum err mailbox_delete_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpMailboxDelete *req = request;
    struct mailbox_delete_plan *p = plan;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(remote_op_guard_folders(ox, p->account));
    TRY(op_name_spell(ox, p->account, slice_str(req->name), &p->name));
    TRY(name_split(p->name, &p->path));
    return mailbox_delete_check(ox, p);
}

static enum err mailbox_delete_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct mailbox_delete_plan *p = plan;
    struct slice name = p->path.part[p->path.n - 1];
    (void)request;
    (void)result;
    (void)op_modseq(ox, p->account);
    TRY(folder_event_deleting(ox, p->account, p->at.node));
    TRY(annotation_drop_all((struct annotation_place){&ox->store, p->account->id, p->at.node}));
    if (p->has_children) {
        struct tree_entry bare = {.node = p->at.node, .mailbox = 0};
        TRY(tree_put(&ox->store, p->account->id, p->parent, name, bare));
    } else {
        TRY(tree_del(&ox->store, p->account->id, p->parent, name, p->at.node));
        p->account->row.nodes--;
    }
    TRY(folder_event_child(ox, p->account, p->parent, p->at.node));
    TRY(rights_drop_all((struct rights_place){&ox->store, p->account->id, p->at.node}, ox->arena));
    if (p->mailbox == NULL) {
        return OK;
    }
    return folder_hide(ox, p->mailbox, p->name);
}

STORAGE_OP(mailbox_delete) = {
    .method = METHOD_MAILBOX_DELETE,
    .access = {.needs = {{.name = "name", .all = RIGHT_DELETE}}},
    .plan_bytes = sizeof(struct mailbox_delete_plan),
    .prepare = mailbox_delete_prepare,
    .commit = mailbox_delete_commit,
};
