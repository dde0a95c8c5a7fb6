/* OpAppPasswordSet: adds or removes an application password. They are part of the credentials, so they travel with
 * them, and the new version makes the leader look at the account's sessions. ERR_INVAL, ERR_NOTFOUND, ERR_EXISTS,
 * ERR_LIMIT. */
#include "proto/mail/login.h"
#include "storage/apply/account/account_op.h"

struct app_password_set_plan {
    struct op_account *account;
    struct account_secret secret;
    Pb__Credentials made;
    Pb__AppPassword added;
    Pb__AppPassword *list[APP_PASSWORDS_MAX];
};

static enum err app_password_add(const struct op_context *ox, const Pb__AppPassword *given,
                                 struct app_password_set_plan *p)
{
    if (!login_label_valid(slice_str(given->name)) || given->digest.len != APP_PASSWORD_DIGEST_BYTES ||
        given->protocols == 0 || given->expires_s < 0) {
        return ERR_INVAL;
    }
    if (p->made.n_app_passwords == APP_PASSWORDS_MAX) {
        return ERR_LIMIT;
    }
    p->added = *given;
    p->added.created_s = op_wall_s(ox);
    p->list[p->made.n_app_passwords++] = &p->added;
    return OK;
}

static enum err app_password_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAppPasswordSet *req = request;
    struct app_password_set_plan *p = plan;
    if (req->password == NULL) {
        return ERR_INVAL;
    }
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(account_op_secret(ox, p->account, &p->secret));
    const Pb__Credentials *old = p->secret.credentials;
    p->made = *old;
    p->made.app_passwords = p->list;
    p->made.n_app_passwords = 0;
    for (size_t i = 0; i < old->n_app_passwords && p->made.n_app_passwords < APP_PASSWORDS_MAX; i++) {
        if (strcmp(old->app_passwords[i]->name, req->password->name) != 0) {
            p->list[p->made.n_app_passwords++] = old->app_passwords[i];
        }
    }
    bool found = p->made.n_app_passwords < old->n_app_passwords;
    if (req->remove && !found) {
        return ERR_NOTFOUND;
    }
    if (!req->remove && found) {
        return ERR_EXISTS;
    }
    if (!req->remove) {
        TRY(app_password_add(ox, req->password, p));
    }
    p->secret.credentials = &p->made;
    return account_op_check_credentials(&p->made);
}

static enum err app_password_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct app_password_set_plan *p = plan;
    (void)request;
    (void)result;
    return account_op_secret_put(ox, p->account, &p->secret);
}

STORAGE_OP(app_password_set) = {
    .method = METHOD_APP_PASSWORD_SET,
    .level = LEVEL_APP_PASSWORDS,
    .plan_bytes = sizeof(struct app_password_set_plan),
    .prepare = app_password_set_prepare,
    .commit = app_password_set_commit,
};
