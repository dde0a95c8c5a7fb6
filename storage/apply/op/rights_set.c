/* OpRightsSet: changes one grantee's rights on a mailbox, or on all of a subtree. A change takes a MODSEQ of the
 * account and none of a mailbox, so its hint makes sessions ask. ERR_NOTFOUND, ERR_INVAL, ERR_LIMIT, ERR_STALE.
 *
 * For anyone, `address` may be the owner's as the caller knows it. ERR_PERM: the account is in another domain, whose
 * users the caller has not meant. */
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/apply/account/folder_event.h"
#include "storage/apply/context/op.h"
#include "storage/mailbox/rights.h"
#include "storage/mailbox/secret.h"

struct change {
    uint32_t node;
    uint32_t rights;
    uint32_t old_rights;
};

struct rights_set_plan {
    struct op_account *account;
    struct change *changes;
    size_t n;
    size_t cap;
    size_t new_rows;
};

static uint32_t rights_after(const Pb__OpRightsSet *req, uint32_t before)
{
    if (req->mode == PB__OP_RIGHTS_SET__MODE__ADD) {
        return before | req->rights;
    }
    if (req->mode == PB__OP_RIGHTS_SET__MODE__REMOVE) {
        return before & ~req->rights;
    }
    return req->rights;
}

static enum err plan_node(struct op_context *ox, const Pb__OpRightsSet *req, uint32_t node, struct rights_set_plan *p)
{
    uint32_t before;
    TRY(rights_get((struct rights_place){&ox->store, p->account->id, node}, req->grantee, &before));
    const uint32_t after = rights_after(req, before);
    if (after == before) {
        return OK;
    }
    if (p->n == p->cap) {
        return ERR_HERE(ERR_CORRUPT); /* more than the account has counted */
    }
    p->changes[p->n++] = (struct change){.node = node, .rights = after, .old_rights = before};
    p->new_rows += before == 0;
    return OK;
}

static enum err plan_below(struct op_context *ox, const Pb__OpRightsSet *req, uint32_t top, struct rights_set_plan *p)
{
    struct tree_item item;
    enum err e;
    SCOPED(tree_scan_close) struct tree_scan below = {.store = NULL};
    tree_scan_open(&below, &ox->store, p->account->id, top);
    while ((e = tree_scan_next(&below, &item)) == OK) {
        if (item.entry.mailbox != 0) {
            TRY(plan_node(ox, req, item.entry.node, p));
        }
    }
    return store_optional(e);
}

/* The top of a subtree may be the root, or \NoSelect. */
static enum err plan_changes(struct op_context *ox, const Pb__OpRightsSet *req, struct rights_set_plan *p)
{
    struct name_path path;
    struct tree_entry top = {.node = 0};
    uint32_t parent;
    p->cap = req->subtree ? (size_t)p->account->row.nodes + 1 : 1;
    p->changes = arena_calloc(ox->arena, p->cap, sizeof(*p->changes));
    TRY_ALLOC(p->changes);
    if (req->mailbox[0] != '\0' || !req->subtree) {
        TRY(op_name(ox, p->account, req->mailbox, &path));
        TRY(tree_find(&ox->store, p->account->id, &path, &top, &parent));
    }
    if (top.node == 0 || top.mailbox != 0) {
        TRY(plan_node(ox, req, top.node, p));
    } else if (!req->subtree) {
        return ERR_NOTFOUND;
    }
    if (req->subtree) {
        return plan_below(ox, req, top.node, p);
    }
    return OK;
}

static enum err check_domain(struct op_context *ox, const Pb__OpRightsSet *req, const struct rights_set_plan *p)
{
    struct secret secret;
    if (req->grantee != GRANTEE_ANYONE || req->address[0] == '\0') {
        return OK;
    }
    TRY(store_required(secret_get(&ox->store, p->account->id, &secret)));
    if (!slice_ieq_str(mail_address_split(secret.name).domain, mail_address_domain(req->address))) {
        return ERR_PERM;
    }
    return OK;
}

static enum err check_new_rows(struct op_context *ox, const Pb__OpRightsSet *req, const struct rights_set_plan *p)
{
    struct rights_totals totals;
    struct grantee_row known;
    TRY(rights_totals_get(&ox->store, p->account->id, &totals));
    if (totals.rows + p->new_rows > RIGHTS_ROWS_MAX) {
        return ERR_LIMIT;
    }
    enum err e = grantee_get(&ox->store, p->account->id, req->grantee, &known);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    if (req->grantee != GRANTEE_ANYONE && req->address[0] == '\0') {
        return ERR_INVAL;
    }
    if (totals.grantees >= RIGHTS_GRANTEES_MAX) {
        return ERR_LIMIT;
    }
    if (req->generation != totals.generation) {
        return ERR_STALE;
    }
    return OK;
}

static enum err rights_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpRightsSet *req = request;
    struct rights_set_plan *p = plan;
    if ((unsigned)req->mode > PB__OP_RIGHTS_SET__MODE__REMOVE || (req->rights & ~RIGHTS_ALL) != 0 ||
        req->grantee == 0 || req->grantee == req->account || strlen(req->address) > SECRET_NAME_BYTES_MAX) {
        return ERR_INVAL;
    }
    if (req->subtree && ox->guest != NULL) {
        return ERR_PERM;
    }
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(plan_changes(ox, req, p));
    if (p->new_rows > 0) {
        TRY(check_domain(ox, req, p));
        return check_new_rows(ox, req, p);
    }
    return OK;
}

/* The generation also rises for a grantee that had no right before: its pointer may be left from a SETACL that was cut
 * short. If that one is still under way, it is refused and writes the pointer again. */
static enum err rights_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpRightsSet *req = request;
    const struct rights_set_plan *p = plan;
    Pb__OpRightsSetResult answer = PB__OP_RIGHTS_SET_RESULT__INIT;
    struct rights_totals totals;
    struct grantee_row left = {.folders = 0};
    struct slice address = slice_str("");
    if (req->grantee != GRANTEE_ANYONE) {
        address = slice_str(req->address);
    }
    ox->changed = true;
    TRY(rights_totals_get(&ox->store, p->account->id, &totals));
    for (size_t i = 0; i < p->n; i++) {
        const struct rights_place at = {&ox->store, p->account->id, p->changes[i].node};
        (void)op_modseq(ox, p->account);
        TRY(rights_put(at, req->grantee, address, p->changes[i].rights, &totals));
        TRY(folder_event_rights(ox, p->account, at.node, req->grantee, p->changes[i].old_rights));
    }
    TRY(store_optional(grantee_get(&ox->store, p->account->id, req->grantee, &left)));
    if (left.folders == 0) {
        answer.generation = ++totals.generation;
    }
    TRY(rights_totals_put(&ox->store, p->account->id, &totals));
    return pb_pack(&answer.base, result);
}

STORAGE_OP(rights_set) = {
    .method = METHOD_RIGHTS_SET, /* not `grows`: rights can be taken away on a full disk */
    .level = LEVEL_SHARES,
    .access = {.needs = {{.name = "mailbox", .all = RIGHT_ADMIN}}},
    .plan_bytes = sizeof(struct rights_set_plan),
    .prepare = rights_set_prepare,
    .commit = rights_set_commit,
};
