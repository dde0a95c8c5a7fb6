/* OpLastLoginSet: notes that accounts have logged in. The time lies in the credentials, which each login reads anyway.
 * They keep their version, or each frontend would hash the password again. ERR_LIMIT. */
#include "proto/mail/login.h"
#include "storage/apply/account/account_op.h"

static enum err last_login_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpLastLoginSet *req = request;
    (void)plan;
    ox->unrecorded = true; /* a repeat finds nothing due */
    return req->n_accounts > LAST_LOGIN_ACCOUNTS_MAX ? ERR_LIMIT : OK;
}

static enum err last_login_put(struct op_context *ox, uint64_t account)
{
    struct op_account *a;
    struct account_secret secret;
    TRY(op_account(ox, account, &a));
    TRY(account_op_secret(ox, a, &secret));
    if (!last_login_is_due(secret.credentials->last_login_s, op_wall_s(ox))) {
        return OK;
    }
    Pb__Credentials made = *secret.credentials;
    made.last_login_s = op_wall_s(ox);
    secret.credentials = &made;
    TRY(account_op_check_credentials(&made));
    return account_op_secret_amend(ox, a, &secret);
}

static enum err last_login_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpLastLoginSet *req = request;
    (void)plan;
    (void)result;
    for (size_t i = 0; i < req->n_accounts; i++) {
        const enum err e = last_login_put(ox, req->accounts[i]);
        if (op_error_is_fatal(e)) {
            return e;
        }
    }
    return OK;
}

STORAGE_OP(last_login_set) = {
    .method = METHOD_LAST_LOGIN_SET,
    .grows = true, /* the log does, and a full disk has better uses for its reserve */
    .level = LEVEL_LAST_LOGIN,
    .prepare = last_login_set_prepare,
    .commit = last_login_set_commit,
};
