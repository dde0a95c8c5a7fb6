/* OpMailboxSubscribe: adds a name to the account's subscriptions, or removes it. No mailbox need have the name.
 * ERR_INVAL, ERR_LIMIT, ERR_NOTFOUND (account). */
#include "proto/message/mail_address.h"
#include "storage/apply/account/folder_event.h"
#include "storage/apply/context/op.h"
#include "storage/mailbox/subscription.h"

struct mailbox_subscribe_plan {
    struct op_account *account;
    struct slice name;
    bool already;
};

/* In a share's name, a prefix and an address stand before all the levels that a folder can have. */
static enum err subscription_name(struct op_context *ox, struct slice name, struct slice *out)
{
    struct name_path path;
    enum err e = name_canonical(ox->arena, name, out);
    if (e != ERR_LIMIT || ox->head.level < LEVEL_SHARES || name.n > NAME_BYTES_MAX) {
        return e;
    }
    size_t owner_end = slice_find(name, '/');
    while (owner_end < name.n && !mail_address_has_at(slice_sub(name, 0, owner_end))) {
        owner_end += 1 + slice_find(slice_sub(name, owner_end + 1, name.n), '/');
    }
    TRY(name_split(slice_sub(name, 0, owner_end), &path));
    TRY(name_split(slice_sub(name, owner_end + 1, name.n), &path));
    *out = name;
    return OK;
}

/* A subscription is spelled as its mailbox. But one that is stored in another spelling is found by its octets. */
static enum err find_subscription(struct op_context *ox, struct slice name, struct mailbox_subscribe_plan *p,
                                  bool *out_has)
{
    struct slice spelled;
    TRY(subscription_name(ox, name, &p->name));
    TRY(subscription_has(&ox->store, p->account->id, p->name, out_has));
    if (*out_has) {
        return OK;
    }
    TRY(op_name_spell(ox, p->account, p->name, &spelled));
    TRY(subscription_name(ox, spelled, &p->name));
    return subscription_has(&ox->store, p->account->id, p->name, out_has);
}

static enum err mailbox_subscribe_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpMailboxSubscribe *req = request;
    bool has = false;
    struct mailbox_subscribe_plan *p = plan;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(find_subscription(ox, slice_str(req->name), p, &has));
    p->already = has == (req->subscribed != 0);
    if (p->already || !req->subscribed) {
        return OK;
    }
    if (p->account->row.subscriptions >=
        (ox->head.level >= LEVEL_FOLDERS ? SUBSCRIPTIONS_MAX : SUBSCRIPTIONS_FIRST_MAX)) {
        return ERR_LIMIT;
    }
    return subscription_check(&ox->store, p->account->id, p->name);
}

static enum err mailbox_subscribe_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpMailboxSubscribe *req = request;
    struct mailbox_subscribe_plan *p = plan;
    (void)result;
    if (p->already) {
        return OK;
    }
    (void)op_modseq(ox, p->account);
    if (req->subscribed) {
        TRY(subscription_add(&ox->store, p->account->id, &p->account->row, p->name, ox->head.level));
    } else {
        TRY(subscription_remove(&ox->store, p->account->id, &p->account->row, p->name));
    }
    return folder_event_subscription(ox, p->account, p->name);
}

STORAGE_OP(mailbox_subscribe) = {
    .method = METHOD_MAILBOX_SUBSCRIBE,
    .plan_bytes = sizeof(struct mailbox_subscribe_plan),
    .prepare = mailbox_subscribe_prepare,
    .commit = mailbox_subscribe_commit,
};
