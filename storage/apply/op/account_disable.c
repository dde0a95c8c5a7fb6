/* OpAccountDisable: refuses an account's logins, or allows them again. Its password and mail stay. The credentials get
 * a new version, so that frontends read them again. ERR_NOTFOUND, ERR_LIMIT. */
#include "storage/apply/account/account_op.h"

struct account_disable_plan {
    struct op_account *account;
    struct account_secret secret;
    Pb__Credentials made;
    bool same;
};

static enum err account_disable_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAccountDisable *req = request;
    struct account_disable_plan *p = plan;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(account_op_secret(ox, p->account, &p->secret));
    p->same = !p->secret.credentials->disabled == !req->disabled;
    p->made = *p->secret.credentials;
    p->made.disabled = req->disabled;
    if (req->disabled && ox->head.level >= LEVEL_TOKENS) { /* the console's sessions must not return with the user */
        p->made.password_since = p->account->row.secret_version + 1;
    }
    if (req->disabled && ox->head.level >= LEVEL_SECURE_ACCOUNT) {
        p->made.disabled_since = p->made.password_since;
    }
    p->secret.credentials = &p->made;
    return account_op_check_credentials(&p->made);
}

static enum err account_disable_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct account_disable_plan *p = plan;
    (void)request;
    (void)result;
    if (p->same) {
        return OK;
    }
    return account_op_secret_put(ox, p->account, &p->secret);
}

STORAGE_OP(account_disable) = {
    .method = METHOD_ACCOUNT_DISABLE,
    .level = LEVEL_LOGINS,
    .plan_bytes = sizeof(struct account_disable_plan),
    .prepare = account_disable_prepare,
    .commit = account_disable_commit,
};
