/* OpAccountRename: changes the name that an account knows itself by. Its sessions end, since they send under the old
 * one. Nothing happens if it has that name. ERR_NOTFOUND, ERR_INVAL, ERR_LIMIT.
 *
 * From LEVEL_SHARES on, an address in another domain ends the rights of anyone. The name "@domain" says that the whole
 * domain is renamed: the account keeps its local part and those rights.
 *
 * From LEVEL_DOMAIN_RENAME on, an account remembers the domain whose rename has moved it. Requests of guests that were
 * made under the old name may arrive at any later time (storage/mailbox/access.h).
 *
 * A switched account forgets its source, which may have another customer under the new address. */
#include "proto/message/mail_address.h"
#include "storage/apply/account/account_op.h"
#include "storage/apply/account/folder_op.h"
#include "storage/mailbox/remote.h"
#include "storage/mailbox/secret.h"

struct account_rename_plan {
    struct op_account *account;
    struct account_secret secret;
    Pb__Remote *remote; /* NULL: the account has none */
    bool same;
    bool with_domain;
};

static enum err account_rename_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAccountRename *req = request;
    struct account_rename_plan *p = plan;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(account_op_secret(ox, p->account, &p->secret));
    const char *name = req->name;
    p->with_domain = ox->head.level >= LEVEL_SHARES && mail_address_is_whole_domain(name);
    if (p->with_domain) {
        const struct slice local = mail_address_split(p->secret.name).local;
        name = arena_printf(ox->arena, "%.*s%s", (int)local.n, (const char *)local.p, name);
    }
    TRY_ALLOC(name);
    TRY(remote_get(&ox->store, p->account->id, ox->head.entry_ms, ox->arena, &p->remote));
    p->same = slice_eq_str(p->secret.name, name);
    return account_op_secret_renamed(ox, p->account, name, req->domain_rename, &p->secret);
}

static enum err account_rename_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpAccountRename *req = request;
    const struct account_rename_plan *p = plan;
    (void)result;
    if (p->same) {
        return OK;
    }
    if (ox->head.level >= LEVEL_NOTIFY) {
        (void)op_modseq(ox, p->account); /* its shared folders have other names */
    }
    if (p->remote != NULL && !p->remote->remote) {
        p->remote->source = (char *)(uintptr_t) "";
        TRY(remote_put(&ox->store, p->account->id, p->remote));
    }
    TRY(folder_floor_renew(ox, p->account, req->uidvalidity_floor));
    if (p->with_domain) { /* the name goes first, so that account_op_secret_put finds no change of domain */
        TRY(secret_put(&ox->store, p->account->id, &(struct secret){.name = p->secret.name}));
    }
    return account_op_secret_put(ox, p->account, &p->secret);
}

STORAGE_OP(account_rename) = {
    .method = METHOD_ACCOUNT_RENAME,
    .level = LEVEL_ACCOUNTS,
    .plan_bytes = sizeof(struct account_rename_plan),
    .prepare = account_rename_prepare,
    .commit = account_rename_commit,
};
