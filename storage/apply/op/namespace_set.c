/* OpNamespaceSet: changes the prefix and the separator that an account's clients see, and ends its sessions. Nothing
 * happens if it has them already. ERR_NOTFOUND, ERR_NONEMPTY, ERR_LIMIT. */
#include "proto/base/scope.h"
#include "proto/mail/namespace.h"
#include "storage/apply/account/account_op.h"
#include "storage/mailbox/tree.h"

struct namespace_set_plan {
    struct op_account *account;
    struct account_secret secret;
    Pb__Credentials made;
    bool same;
};

/* With the prefix, the client's name of "INBOX/Sent" would be that of "Sent". */
static enum err check_inbox_children(const struct store *s, struct account_id a)
{
    struct tree_entry inbox;
    struct tree_item item;
    enum err e;
    SCOPED(tree_scan_close) struct tree_scan below = {.store = NULL};
    TRY(store_required(tree_child(s, a, 0, slice_str("INBOX"), &inbox)));
    tree_scan_open(&below, s, a, inbox.node);
    while ((e = tree_scan_next(&below, &item)) == OK) {
        if (item.depth == 1 && !slice_ieq_str(item.path, "INBOX")) {
            return ERR_NONEMPTY;
        }
    }
    return store_optional(e);
}

static enum err namespace_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpNamespaceSet *req = request;
    const struct folder_namespace wanted = namespace_of(req->folder_namespace);
    struct namespace_set_plan *p = plan;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(account_op_secret(ox, p->account, &p->secret));
    p->same = namespace_equal(wanted, namespace_of(p->secret.credentials->folder_namespace));
    if (!p->same && wanted.inbox_prefix) {
        TRY(check_inbox_children(&ox->store, p->account->id));
    }
    p->made = *p->secret.credentials;
    p->made.folder_namespace = namespace_message(wanted);
    p->made.since = p->account->row.secret_version + 1;
    p->secret.credentials = &p->made;
    return account_op_check_credentials(&p->made);
}

static enum err namespace_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct namespace_set_plan *p = plan;
    (void)request;
    (void)result;
    if (p->same) {
        return OK;
    }
    return account_op_secret_put(ox, p->account, &p->secret);
}

STORAGE_OP(namespace_set) = {
    .method = METHOD_NAMESPACE_SET,
    .level = LEVEL_NAMESPACES,
    .plan_bytes = sizeof(struct namespace_set_plan),
    .prepare = namespace_set_prepare,
    .commit = namespace_set_commit,
};
