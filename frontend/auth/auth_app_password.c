/* A login by an application password. It is never remembered, stored as a hash or sent elsewhere: it would then count
 * as the user's own, in every protocol and for ever. */
#include "frontend/auth/auth_attempt.h"
#include "frontend/auth/credentials_app.h"
#include "proto/base/clock.h"

static bool app_password_counts(const Pb__AppPassword *p, enum login_protocol protocol)
{
    return (p->protocols & protocol) != 0 && (p->expires_s == 0 || clock_wall_s(clock_system()) < p->expires_s);
}

static enum err app_password_try(struct auth_attempt *t, struct slice password, bool *out_found)
{
    TRY(attempt_read(t, 0));
    const Pb__Credentials *c = t->state->credentials;
    if (c == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const Pb__AppPassword *p = app_password_find(c->app_passwords, c->n_app_passwords, password);
    if (p == NULL) {
        t->login.version = 0; /* nothing was verified */
        return OK;
    }
    *out_found = true;
    if (!app_password_counts(p, t->protocol)) {
        return attempt_hash(t, NULL);
    }
    t->account.grant.app_password = app_password_id(p);
    t->account.grant.expires_s = p->expires_s;
    t->account.grant.cannot_submit = (p->protocols & LOGIN_SUBMISSION) == 0;
    TRY(attempt_recall(t));
    return attempt_admit(t);
}

enum err auth_app_password_check(struct auth_attempt *t, bool *out_found)
{
    char password[APP_PASSWORD_BYTES + 1];
    enum err e = OK;
    *out_found = false;
    if (app_password_parse(t->password, password)) {
        e = app_password_try(t, slice_str(password), out_found);
    }
    explicit_bzero(password, sizeof(password));
    return e;
}
