/* OpMailboxRename: moves one node of the tree; its children come along, UIDVALIDITY stays unless an import has brought
 * it twice. Missing parents of the new name become mailboxes. RENAME INBOX (RFC 3501, 6.3.5): its mailbox takes the new
 * name, a fresh one becomes INBOX, INBOX's children stay, and both mailboxes have its annotations (RFC 5464, 4.1) and
 * its rights. ERR_NOTFOUND, ERR_EXISTS, ERR_INVAL (below itself), ERR_LIMIT (too deep, too many). */
#include "proto/base/scope.h"
#include "storage/apply/account/folder_event.h"
#include "storage/apply/account/folder_op.h"
#include "storage/apply/account/folder_use.h"
#include "storage/apply/account/remote_op.h"
#include "storage/mailbox/annotation.h"
#include "storage/mailbox/imported.h"
#include "storage/mailbox/rights.h"

struct mailbox_rename_plan {
    struct op_account *account;
    struct name_path from;
    struct name_path to;
    struct tree_entry node; /* what is renamed */
    uint32_t parent;        /* of it */
    size_t to_depth;        /* components of the new name that exist */
    struct tree_entry to_at;
    struct op_mailbox *inbox; /* set for RENAME INBOX */
};

/* ERR_LIMIT when a name below the node would have too many components. */
static enum err check_depth(struct op_context *ox, const struct mailbox_rename_plan *p)
{
    struct tree_item item;
    enum err e;
    SCOPED(tree_scan_close) struct tree_scan below = {.store = NULL};
    tree_scan_open(&below, &ox->store, p->account->id, p->node.node);
    while ((e = tree_scan_next(&below, &item)) == OK) {
        if (p->to.n + item.depth > NAME_DEPTH_MAX) {
            return ERR_LIMIT;
        }
    }
    return store_optional(e);
}

/* The new name may not lie below the old one, and no child may get too deep. */
static enum err check_subtree(struct op_context *ox, const struct mailbox_rename_plan *p)
{
    bool inside = false;
    TRY(tree_is_below(&ox->store, p->account->id, p->to_at.node, p->node.node, &inside));
    if (inside) {
        return ERR_INVAL;
    }
    if (p->to.n > p->from.n) {
        return check_depth(ox, p);
    }
    return OK;
}

static enum err mailbox_rename_check(struct op_context *ox, struct mailbox_rename_plan *p)
{
    uint32_t to_parent;
    uint32_t nearest;
    size_t rights_rows = 0;
    TRY(tree_find(&ox->store, p->account->id, &p->from, &p->node, &p->parent));
    TRY(tree_descend(&ox->store, p->account->id, &p->to, &p->to_depth, &p->to_at, &to_parent));
    TRY(folder_nearest(ox, p->account, &p->to, p->to_depth, &nearest));
    if (p->to_depth == p->to.n) {
        TRY(folder_may_make(ox, p->account, nearest, 0, &rights_rows));
        return ERR_EXISTS;
    }
    TRY(folder_may_make(ox, p->account, nearest, p->to.n - p->to_depth - 1, &rights_rows));
    /* Room for the missing parents and the new INBOX. Entries of lower levels ask for more than that. */
    size_t makes = p->to.n - p->to_depth - 1 + name_is_inbox(&p->from);
    if (ox->head.level < LEVEL_RENAME_ROOM) {
        makes = p->to.n - p->to_depth + 1;
    }
    TRY(folder_room(ox, p->account, makes));
    if (name_is_inbox(&p->from)) {
        TRY(annotation_copy_check((struct annotation_place){&ox->store, p->account->id, p->node.node}));
        TRY(rights_copy_check((struct rights_place){&ox->store, p->account->id, p->node.node}, 1, ox->arena,
                              &rights_rows));
        return op_mailbox(ox, p->account, p->account->row.inbox, &p->inbox);
    }
    return check_subtree(ox, p);
}

/* A folder can be renamed to another spelling of its own name. So where the new name leads to the folder itself, its
 * last component counts as it was given. */
static enum err find_new_name(struct op_context *ox, const char *to, struct mailbox_rename_plan *p)
{
    struct name_path given;
    TRY(op_name(ox, p->account, to, &p->to));
    bool itself = p->to.n == p->from.n;
    for (size_t i = 0; itself && i < p->to.n; i++) {
        itself = slice_eq(p->to.part[i], p->from.part[i]);
    }
    if (itself) {
        TRY(name_split(slice_str(to), &given));
        p->to.part[p->to.n - 1] = given.part[given.n - 1];
    }
    return OK;
}

static enum err mailbox_rename_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpMailboxRename *req = request;
    struct mailbox_rename_plan *p = plan;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(remote_op_guard_folders(ox, p->account));
    TRY(op_name(ox, p->account, req->from, &p->from));
    TRY(find_new_name(ox, req->to, p));
    return mailbox_rename_check(ox, p);
}

static enum err rename_node(struct op_context *ox, struct mailbox_rename_plan *p, uint32_t parent)
{
    TRY(tree_del(&ox->store, p->account->id, p->parent, p->from.part[p->from.n - 1], p->node.node));
    return tree_put(&ox->store, p->account->id, parent, p->to.part[p->to.n - 1], p->node);
}

static enum err rename_inbox(struct op_context *ox, struct mailbox_rename_plan *p, uint32_t parent)
{
    struct op_mailbox *fresh;
    struct op_account *a = p->account;
    struct tree_entry moved = {.node = a->row.next_mailbox++, .mailbox = p->inbox->id};
    a->row.nodes++;
    p->inbox->row.node = moved.node;
    p->inbox->row.modseq = a->modseq;
    p->inbox->dirty = true;
    TRY(tree_put(&ox->store, a->id, parent, p->to.part[p->to.n - 1], moved));
    TRY(folder_make(ox, a, p->parent, p->from.part[0], p->node.node, SPECIAL_USE_NONE, &fresh));
    a->row.inbox = fresh->id;
    TRY(rights_copy_all((struct rights_place){&ox->store, a->id, p->node.node}, moved.node, ox->arena));
    return annotation_copy_all((struct annotation_place){&ox->store, a->id, p->node.node}, moved.node);
}

/* --- imported mailboxes that share a UIDVALIDITY --- */

static enum err renew_if_renamed(struct op_context *ox, const struct mailbox_rename_plan *p, struct imported_id id)
{
    struct op_account *a = p->account;
    struct mailbox_row row;
    struct op_mailbox *m;
    bool below;
    enum err e = mailbox_get_live(&ox->store, a->id, id.mailbox, &row);
    if (e != OK || row.uidvalidity != id.uidvalidity) {
        return store_optional(e);
    }
    TRY(tree_is_below(&ox->store, a->id, row.node, p->node.node, &below));
    if (!below || (p->inbox != NULL && p->inbox->id != id.mailbox)) {
        return OK;
    }
    TRY(op_mailbox(ox, a, id.mailbox, &m));
    m->row.modseq = a->modseq;
    m->dirty = true;
    return folder_next_uidvalidity(ox, a, &m->row.uidvalidity);
}

/* One of them could get a name that another has had, and clients would take its UIDs for the other's. So each gets a
 * UIDVALIDITY of its own when its name changes. Those of a remote account have to keep the source's. */
static enum err renew_shared(struct op_context *ox, const struct mailbox_rename_plan *p)
{
    struct op_account *a = p->account;
    struct imported_id before = {.uidvalidity = 0};
    struct imported_id at = before;
    Pb__Remote *remote;
    enum err e;
    TRY(remote_get(&ox->store, a->id, ox->head.entry_ms, ox->arena, &remote));
    if (remote == NULL || remote->remote) {
        return OK;
    }
    for (uint32_t sharing = 0; (e = imported_next(&ox->store, a->id, &at)) == OK; before = at) {
        sharing = (sharing + 1) * (at.uidvalidity == before.uidvalidity);
        if (sharing == 1) {
            TRY(renew_if_renamed(ox, p, before));
        }
        if (sharing > 0) {
            TRY(renew_if_renamed(ox, p, at));
        }
    }
    return store_optional(e);
}

/* --- the commit --- */

static enum err mailbox_rename_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct mailbox_rename_plan *p = plan;
    uint32_t parent = p->to_at.node;
    (void)request;
    (void)result;
    (void)op_modseq(ox, p->account);
    TRY(renew_shared(ox, p));
    TRY(folder_make_parents(ox, p->account, &p->to, p->to_depth, &parent));
    if (p->inbox != NULL) {
        TRY(rename_inbox(ox, p, parent));
        TRY(folder_use_renamed(ox, p->account, parent, (struct tree_entry){p->inbox->row.node, p->inbox->id}));
        return folder_event_renamed(ox, p->account, p->inbox->row.node, &p->from);
    }
    TRY(rename_node(ox, p, parent));
    TRY(folder_use_renamed(ox, p->account, parent, p->node));
    return folder_event_renamed(ox, p->account, p->node.node, &p->from);
}

STORAGE_OP(mailbox_rename) = {
    .method = METHOD_MAILBOX_RENAME,
    .access = {.needs = {{.name = "from", .all = RIGHT_DELETE}}},
    .grows = true,
    .plan_bytes = sizeof(struct mailbox_rename_plan),
    .prepare = mailbox_rename_prepare,
    .commit = mailbox_rename_commit,
};
