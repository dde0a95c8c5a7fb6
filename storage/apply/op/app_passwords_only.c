/* OpAppPasswordsOnly: refuses the user's own password to mail programs, or allows it again. The credentials get a new
 * version, so no remembered login counts any more. ERR_NOTFOUND, ERR_LIMIT. */
#include "storage/apply/account/account_op.h"

struct app_passwords_only_plan {
    struct op_account *account;
    struct account_secret secret;
    Pb__Credentials made;
    bool same;
};

static enum err app_passwords_only_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAppPasswordsOnly *req = request;
    struct app_passwords_only_plan *p = plan;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(account_op_secret(ox, p->account, &p->secret));
    p->made = *p->secret.credentials;
    p->same = !p->made.app_passwords_only == !req->only;
    p->made.app_passwords_only = req->only;
    if (req->only) {
        p->made.mail_password_since = p->account->row.secret_version + 1;
    }
    p->secret.credentials = &p->made;
    return account_op_check_credentials(&p->made);
}

static enum err app_passwords_only_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct app_passwords_only_plan *p = plan;
    (void)request;
    (void)result;
    if (p->same) {
        return OK;
    }
    return account_op_secret_put(ox, p->account, &p->secret);
}

STORAGE_OP(app_passwords_only) = {
    .method = METHOD_APP_PASSWORDS_ONLY,
    .level = LEVEL_SECOND_FACTOR,
    .plan_bytes = sizeof(struct app_passwords_only_plan),
    .prepare = app_passwords_only_prepare,
    .commit = app_passwords_only_commit,
};
