/* Logins that another server vouches for (frontend/external): a password at the domain's login URL, and a token. */
#include "frontend/auth/auth_attempt.h"
#include "frontend/external/external.h"

bool auth_takes_tokens(const struct auth *a)
{
    return a != NULL && external_has_issuers(a->cfg.external);
}

/* Guesses that were sent together have all passed the limits. Once those are reached, no answer tells which of them was
 * right. */
static enum err external_ask(struct auth_attempt *t, struct slice secret,
                             enum err (*check)(struct external *x, const struct external_login *login))
{
    char client[INET6_ADDRSTRLEN];
    const struct external_login login = {.account = &t->account,
                                         .version = t->login.version,
                                         .protocol = login_protocol_name(t->protocol),
                                         .client = network_address_text(&t->who.address, client),
                                         .secret = secret};
    if (t->auth->cfg.external == NULL) {
        return ERR_UNAVAILABLE;
    }
    enum err e = check(t->auth->cfg.external, &login);
    if (attempt_throttled(t)) {
        return ERR_THROTTLED;
    }
    return e;
}

enum err auth_external_password_check(struct auth_attempt *t)
{
    TRY(attempt_read(t, 0));
    if ((t->state->credentials != NULL && t->state->credentials->password_off) || attempt_needs_app_password(t)) {
        return attempt_hash(t, NULL);
    }
    enum err e = external_ask(t, t->password, external_password_check);
    if (e == ERR_NOTFOUND) { /* the URL has just been removed */
        t->login.version = 0;
        return auth_password_check(t);
    }
    TRY(e);
    t->account.by_password = true;
    return attempt_admit(t);
}

enum err auth_token_take(struct auth_attempt *t, struct slice token, struct slice *io_user)
{
    t->token_text = arena_dup(&t->arena, token.p, token.n);
    if (t->token_text == NULL) {
        return ERR_OVERLOAD;
    }
    t->token = slice_make(t->token_text, token.n);
    if (io_user->n == 0) {
        *io_user = external_token_user(t->token, &t->arena);
    }
    return OK;
}

enum err auth_token_check(struct auth_attempt *t)
{
    TRY(attempt_read(t, 0));
    TRY(external_ask(t, t->token, external_token_check));
    return attempt_admit(t);
}
