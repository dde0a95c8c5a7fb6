/* The steps of `user secure` that end the ways into an account. */
#include <inttypes.h>

#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/logins/app_passwords.h"
#include "deploy/admin/verbs/tokens/created.h"
#include "deploy/admin/verbs/tokens/rights.h"
#include "deploy/admin/verbs/tokens/totp.h"
#include "deploy/admin/verbs/users/change.h"
#include "deploy/admin/verbs/users/secure.h"
#include "proto/mail/login.h"
#include "storage/mailbox/key.h"
#include "storage/mailbox/pb.h"

/* --- tokens --- */

const struct verb_cell verb_secure_token_cells[] = {
    {"kind", CELL_TEXT, "Type of the credential: `session` (a console session), `link` (a sign-in link) or `token`."},
    {"name", CELL_TEXT, "Name of the token, if the credential is a token."},
    {"role", CELL_TEXT, "Role of the session, link or token, which determines the permitted operations."},
    {"scope", CELL_TEXT, "The tenant, domain or user that the role is limited to, if the role has a scope."},
    {"client", CELL_TEXT, "IP address from which the session was opened, if it was opened with the password."},
    {"created", CELL_TIME, "Time at which the session, link or token was created.", .before = "\tcreated="},
    {NULL},
};

/* Who has made a sign-in link, and from where it was used, is left out: that may be the provider's staff. */
static enum err token_show(struct verb *v, const Pb__TokenState *state)
{
    static const char *const kinds[] = {[PB__TOKEN_KIND__TOKEN_BEARER] = "token",
                                        [PB__TOKEN_KIND__TOKEN_SESSION] = "session",
                                        [PB__TOKEN_KIND__TOKEN_LINK] = "link"};
    const Pb__Token *t = state->token;
    const bool bearer = t->kind == PB__TOKEN_KIND__TOKEN_BEARER;
    const enum err e = bearer ? OK : verb_token_users_check(v, state);
    if (e == ERR_AUTH) { /* it has ended before */
        return OK;
    }
    TRY(e);
    VERB_ROW(v, {"kind", .text = kinds[t->kind]}, verb_text_value("name", bearer ? t->name : NULL),
             {"role", .text = verb_role_name(verb_token_role(t))}, verb_text_value("scope", t->scope),
             verb_text_value("client", t->by_link ? NULL : t->client), {"created", .seconds = t->created_s});
    return OK;
}

static enum err token_end(struct verb *v, const Pb__TokenState *state, void *user)
{
    struct verb_secure *s = user;
    if (s->first_pass) {
        TRY(token_show(v, state));
    }
    if (s->dry_run) {
        return OK;
    }
    verb_token_audit(v, verb_token_login(&v->arena, state->token), state->token, NULL);
    return store_optional(verb_token_remove(v, state->token->id));
}

/* A session can be new only if there was a way in, which counts by itself. */
static enum err bearer_end(struct verb *v, const Pb__TokenState *state, void *user)
{
    struct verb_secure *s = user;
    const uint64_t account = s->user.id.v;
    const bool own = state->user != NULL && state->user->account == account;
    const bool created = state->token->maker_account == account;
    if (own || (created && !s->suspends)) {
        s->found++;
        return token_end(v, state, s);
    }
    if (created && s->first_pass && !state->token->distrusted) {
        return token_show(v, state);
    }
    return OK;
}

/* Sessions come first: once they are removed, storage takes no further token or sign-in link from them. The tokens that
 * an administrator has made may lie anywhere in the caller's scope. */
enum err verb_secure_tokens(struct verb *v, struct verb_secure *s)
{
    const struct verb_principal *who = verb_principal(v);
    const char *user = s->user.name;
    if (s->first_pass) {
        verb_list(v, "tokens");
    }
    TRY(verb_tokens_visit(v, (struct verb_tokens_query){PB__TOKEN_KIND__TOKEN_SESSION, ROLE_USER, user}, token_end, s));
    TRY(verb_tokens_visit(v, (struct verb_tokens_query){PB__TOKEN_KIND__TOKEN_LINK, ROLE_USER, user}, token_end, s));
    struct verb_tokens_query bearers = {PB__TOKEN_KIND__TOKEN_BEARER, who->role, who->scope};
    if (s->suspends && !s->first_pass) { /* The created tokens are neither listed nor removed. */
        bearers = (struct verb_tokens_query){PB__TOKEN_KIND__TOKEN_BEARER, ROLE_USER, user};
    }
    TRY(verb_tokens_visit(v, bearers, bearer_end, s));
    if (!s->suspends || s->dry_run) {
        return OK;
    }
    return verb_tokens_suspend_created(v, s->user.id, &s->found);
}

/* --- passwords --- */

static bool same_hash(const Pb__Credentials *a, const Pb__Credentials *b)
{
    return slice_eq(pb_slice(a->argon2id), pb_slice(b->argon2id)) && slice_eq(pb_slice(a->crypt), pb_slice(b->crypt));
}

static enum err app_password_end(struct verb *v, const struct verb_user_row *user, Pb__AppPassword *password)
{
    const Pb__ResolvedTarget target = {
        .name = (char *)(uintptr_t)user->name, .shard = user->shard.v, .account = user->account.v};
    Pb__OpAppPasswordSet op = PB__OP_APP_PASSWORD_SET__INIT;
    op.password = password;
    op.remove = true;
    return store_optional(verb_app_password_set(v, &target, &op));
}

static enum err passwords_end(struct verb *v, struct verb_secure *s, const struct verb_user_row *user)
{
    const Pb__Credentials *has = user->row->credentials;
    if (s->credentials != NULL && !same_hash(has, s->credentials)) {
        s->found++;
        TRY(verb_user_credentials_set(v, user, s->credentials));
    }
    if (s->external && !user->row->disabled) {
        s->found++;
        TRY(verb_user_disabled_set(v, user, true));
    }
    for (size_t i = 0; i < has->n_app_passwords; i++) {
        s->found++;
        TRY(app_password_end(v, user, has->app_passwords[i]));
    }
    return OK;
}

enum err verb_secure_passwords(struct verb *v, struct verb_secure *s)
{
    struct verb_user_row user = {s->user.name, s->user.shard, s->user.id, NULL};
    char *names[APP_PASSWORDS_MAX];
    size_t n = 0;
    TRY(verb_account_read(v, user.shard, user.account, &user.row));
    for (; n < user.row->credentials->n_app_passwords && n < APP_PASSWORDS_MAX; n++) {
        names[n] = user.row->credentials->app_passwords[n]->name;
    }
    if (s->first_pass) {
        VERB_FIELDS(v, {"application_passwords", .texts = names, .n = n});
    }
    if (s->dry_run) {
        return OK;
    }
    return passwords_end(v, s, &user);
}

/* A secret that no code has confirmed goes too. */
enum err verb_secure_totp(struct verb *v, struct verb_secure *s)
{
    bool on;
    TRY(verb_totp_is_on(v, s->user.name, &on));
    s->found += on;
    if (s->first_pass) {
        VERB_FIELDS(v, {"totp", .flag = on});
    }
    if (s->dry_run) {
        return OK;
    }
    return store_optional(verb_totp_remove(v, s->user.name));
}
