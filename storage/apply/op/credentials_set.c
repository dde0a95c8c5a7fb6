/* OpCredentialsSet: stores new verifiers under a new version, so that frontends drop the logins that they have cached.
 * A new password (if_version 0) also ends the user's sessions. ERR_NOTFOUND, ERR_STALE (a condition), ERR_LIMIT. */
#include "storage/apply/account/account_op.h"

struct credentials_set_plan {
    struct op_account *account;
    struct account_secret secret;
    Pb__Credentials made;
};

/* Fields that are no verifiers keep their values, or follow from the request. */
static void credentials_set_merge(const struct op_context *ox, const Pb__OpCredentialsSet *req,
                                  struct credentials_set_plan *p)
{
    const Pb__Credentials *old = p->secret.credentials;
    p->secret.credentials = req->credentials;
    if (ox->head.level < LEVEL_LOGINS) {
        return;
    }
    pb__credentials__init(&p->made);
    if (req->credentials != NULL) {
        p->made = *req->credentials;
    }
    p->made.disabled = old->disabled;
    p->made.folder_namespace = old->folder_namespace;
    p->made.since = req->if_version != 0 ? old->since : p->account->row.secret_version + 1;
    if (ox->head.level >= LEVEL_APP_PASSWORDS) {
        p->made.app_passwords = old->app_passwords;
        p->made.n_app_passwords = old->n_app_passwords;
        p->made.password_since = req->if_version != 0 ? old->password_since : p->made.since;
        p->made.since = old->since;
    }
    if (ox->head.level >= LEVEL_SECURE_ACCOUNT) {
        p->made.disabled_since = old->disabled_since;
    }
    if (ox->head.level >= LEVEL_SECOND_FACTOR) {
        p->made.app_passwords_only = old->app_passwords_only;
        p->made.mail_password_since = old->mail_password_since;
    }
    if (ox->head.level >= LEVEL_LAST_LOGIN) {
        p->made.last_login_s = old->last_login_s;
    }
    if (ox->head.level >= LEVEL_IMPORT_DIGEST && req->if_version != 0 && p->made.imported == NULL) {
        p->made.imported = old->imported;
    }
    if (ox->head.level >= LEVEL_DOMAIN_RENAME) {
        account_op_note_domain_rename(old->domain_rename, &p->made);
    }
    p->secret.credentials = &p->made;
}

static enum err credentials_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpCredentialsSet *req = request;
    struct credentials_set_plan *p = plan;
    TRY(op_own_account(ox, req->account, &p->account));
    if (req->if_version != 0 && req->if_version != p->account->row.secret_version) {
        return ERR_STALE;
    }
    TRY(account_op_secret(ox, p->account, &p->secret));
    if (req->unchanged_since != 0 && ox->head.level >= LEVEL_RECOVERY &&
        req->unchanged_since < p->secret.credentials->password_since) {
        return ERR_STALE;
    }
    credentials_set_merge(ox, req, p);
    return account_op_check_credentials(p->secret.credentials);
}

static enum err credentials_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct credentials_set_plan *p = plan;
    (void)request;
    (void)result;
    return account_op_secret_put(ox, p->account, &p->secret);
}

STORAGE_OP(credentials_set) = {
    .method = METHOD_CREDENTIALS_SET,
    .plan_bytes = sizeof(struct credentials_set_plan),
    .prepare = credentials_set_prepare,
    .commit = credentials_set_commit,
};
