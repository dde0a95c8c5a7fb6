#include "deploy/admin/verbs/tokens/token.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/tokens/restricted.h"
#include "frontend/backend/access_check.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/login.h"
#include "proto/message/mail_address.h"
#include "storage/directory/token_creator.h"
#include "storage/mailbox/pb.h"

#define WHY_BYTES_MAX 1024

_Static_assert((int)ROLE_OPERATOR == PB__TOKEN_ROLE__TOKEN_OPERATOR && (int)ROLE_USER == PB__TOKEN_ROLE__TOKEN_USER,
               "both count the roles alike");

enum verb_role verb_token_role(const Pb__Token *t)
{
    return (enum verb_role)t->role;
}

const char *verb_token_login(struct arena *a, const Pb__Token *t)
{
    if (t->kind == PB__TOKEN_KIND__TOKEN_BEARER) {
        return arena_printf(a, "token:%s", t->name);
    }
    if (t->by_link) {
        return arena_printf(a, "link:%s", t->name);
    }
    return t->mailbox;
}

const char *verb_token_person(const Pb__TokenState *state)
{
    return dir_token_person(state).address;
}

bool verb_token_covered(const struct verb *v, const Pb__TokenState *state)
{
    const struct verb_principal *who = verb_principal(v);
    Pb__Token own = PB__TOKEN__INIT;
    Pb__TokenState own_state = PB__TOKEN_STATE__INIT;
    own.role = (Pb__TokenRole)who->role;
    if (who->scope != NULL) {
        own.scope = (char *)(uintptr_t)who->scope;
    }
    own_state.token = &own;
    own_state.tenant_id = who->tenant_id;
    return dir_token_covers(&own_state, state);
}

/* --- reads --- */

enum err verb_tokens_read(struct verb *v, const Pb__ReadTokens *req, const Pb__ReadTokensResult **out)
{
    static const Pb__ReadTokensResult none = PB__READ_TOKENS_RESULT__INIT;
    enum err e = verb_directory_call(v, rpc_tokens(req, out));
    if (e == ERR_UNSUPPORTED) {
        *out = &none;
        return OK;
    }
    return e;
}

/* ERR_NOTFOUND. */
static enum err token_get(struct verb *v, Pb__TokenKind kind, uint64_t id, const Pb__TokenState **out)
{
    Pb__ReadTokens req = PB__READ_TOKENS__INIT;
    const Pb__ReadTokensResult *r;
    if (id == 0) {
        return ERR_NOTFOUND;
    }
    req.id = id;
    TRY(verb_tokens_read(v, &req, &r));
    if (r->n_tokens == 0 || r->tokens[0]->token->kind != kind) {
        return ERR_NOTFOUND;
    }
    *out = r->tokens[0];
    return OK;
}

enum err verb_token_suspension(struct verb *v, const Pb__TokenState *state, Pb__TokenSuspension *out)
{
    const Pb__TokenAccount *creator = NULL;
    if (state->creator != NULL) {
        creator = state->creator->account;
    }
    const Pb__ReadAccountResult *row = NULL;
    if (creator == NULL || state->suspension != PB__TOKEN_SUSPENSION__TOKEN_NOT_SUSPENDED) {
        *out = state->suspension;
        return OK;
    }
    TRY(store_optional(
        verb_account_read(v, (struct shard_id){creator->shard}, (struct account_id){creator->account}, &row)));
    if (row == NULL) {
        *out = PB__TOKEN_SUSPENSION__TOKEN_CREATOR_REMOVED;
    } else {
        *out = PB__TOKEN_SUSPENSION__TOKEN_NOT_SUSPENDED;
        if (row->disabled) {
            *out = PB__TOKEN_SUSPENSION__TOKEN_CREATOR_DISABLED;
        }
    }
    return OK;
}

/* ERR_AUTH: the token is suspended. */
static enum err token_creator_check(struct verb *v, const Pb__TokenState *state)
{
    Pb__TokenSuspension suspension;
    TRY(verb_token_suspension(v, state, &suspension));
    if (suspension != PB__TOKEN_SUSPENSION__TOKEN_NOT_SUSPENDED) {
        return ERR_AUTH;
    }
    return OK;
}

static bool token_may_change(const Pb__TokenState *state, struct verb_link_user user)
{
    Pb__Token rights = PB__TOKEN__INIT;
    Pb__TokenState target = PB__TOKEN_STATE__INIT;
    rights.role = (Pb__TokenRole)user.role;
    rights.scope = (char *)(uintptr_t)user.address;
    target.token = &rights;
    target.tenant_id = user.tenant;
    return !state->token->read_only && dir_token_covers(state, &target);
}

/* ERR_AUTH: the person's access restrictions leave no address from which the token or grant can be used. */
static enum err token_somewhere_check(struct verb *v, const Pb__TokenState *state)
{
    const struct dir_token_person person = dir_token_person(state);
    struct access_rules rules;
    if (person.account == NULL || !person.account->restricted) {
        return OK;
    }
    TRY(verb_access_rules_read(v, person.address, mail_address_domain(person.address), &rules));
    if (!access_rules_allow_somewhere(&rules, LOGIN_CONSOLE, dir_token_effective(state)->token->networks)) {
        return ERR_AUTH;
    }
    return OK;
}

enum err verb_token_parent_check(struct verb *v, uint64_t id, struct verb_link_user user)
{
    Pb__ReadTokens req = PB__READ_TOKENS__INIT;
    const Pb__ReadTokensResult *r;
    req.id = id;
    TRY(verb_tokens_read(v, &req, &r));
    if (r->n_tokens == 0) {
        return ERR_AUTH;
    }
    const Pb__TokenState *parent = r->tokens[0];
    if (parent->mailbox != NULL && parent->mailbox->suspended) {
        return ERR_AUTH;
    }
    if (parent->narrowed != NULL && !token_may_change(parent->narrowed, user)) {
        return ERR_AUTH;
    }
    TRY(token_creator_check(v, parent));
    return token_somewhere_check(v, parent);
}

bool verb_token_allows_client(const Pb__Token *t, const char *client)
{
    struct networks allowed;
    struct network_address address;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    return t->networks[0] == '\0' ||
           (networks_parse(t->networks, &allowed, &why) == OK &&
            network_address_parse(slice_str(client), &address) == OK && networks_have(&allowed, &address));
}

bool verb_token_matches(const Pb__Token *t, Pb__TokenKind kind, struct slice secret, const char *client)
{
    return t->kind == kind && token_secret_matches(secret, pb_slice(t->digest)) && verb_token_allows_client(t, client);
}

bool verb_token_user_counts(const Pb__ReadAccountResult *user, uint64_t version)
{
    const Pb__Credentials *c = user->credentials;
    return !user->disabled && c != NULL && (version == 0 || version >= u64_max(c->since, c->password_since));
}

enum err verb_token_user_check(struct verb *v, const Pb__TokenAccount *user, uint64_t version)
{
    const Pb__ReadAccountResult *row;
    enum err e = verb_account_read(v, (struct shard_id){user->shard}, (struct account_id){user->account}, &row);
    if (e == ERR_NOTFOUND) {
        return ERR_AUTH;
    }
    TRY(e);
    if (!verb_token_user_counts(row, version)) {
        return ERR_AUTH;
    }
    return OK;
}

static enum err token_named_users_check(struct verb *v, const Pb__TokenState *state)
{
    if (state->mailbox != NULL && state->mailbox->suspended) {
        return ERR_AUTH;
    }
    if (state->mailbox != NULL) {
        TRY(verb_token_user_check(v, state->mailbox, state->token->mailbox_version));
    }
    if (state->user != NULL && (state->mailbox == NULL || state->mailbox->account != state->user->account)) {
        return verb_token_user_check(v, state->user, state->token->scope_version);
    }
    return OK;
}

enum err verb_token_users_check(struct verb *v, const Pb__TokenState *state)
{
    TRY(token_creator_check(v, state));
    return token_named_users_check(v, state);
}

/* ERR_AUTH: the access restrictions of the token's person refuse the console for this client. */
static enum err token_access_check(struct verb *v, const Pb__TokenState *state, const char *client)
{
    const struct dir_token_person person = dir_token_person(state);
    struct login_grant grant = {.protocol = LOGIN_CONSOLE};
    if (person.account == NULL || !person.account->restricted) {
        return OK;
    }
    const struct network_address address = verb_access_client(client);
    memcpy(grant.client, address.b, sizeof(grant.client));
    Pb__AccessQuestion question = access_question_of(person.address, &grant);
    Pb__ReadAccess req = PB__READ_ACCESS__INIT;
    const Pb__ReadAccessResult *r = NULL;
    req.questions = (Pb__AccessQuestion *[]){&question};
    req.n_questions = 1;
    TRY(verb_directory_call(v, rpc_access(&req, &r)));
    if (r->n_allowed == 1 && r->allowed[0]) {
        return OK;
    }
    return ERR_AUTH;
}

/* ERR_AUTH: the token is suspended, or its creator may not use this client's network. The verb's code says which. */
static enum err token_creator_verify(struct verb *v, const Pb__TokenState *state, const char *client)
{
    enum err e = token_creator_check(v, state);
    if (e == ERR_AUTH) {
        verb_code(v, VERB_TOKEN_SUSPENDED);
    }
    TRY(e);
    e = ERR_AUTH;
    if (verb_token_allows_client(dir_token_effective(state)->token, client)) {
        e = token_access_check(v, state, client);
    }
    if (e == ERR_AUTH) {
        verb_code(v, VERB_TOKEN_RESTRICTED);
    }
    return e;
}

enum err verb_token_verify(struct verb *v, Pb__TokenKind kind, struct slice secret, const char *client,
                           const Pb__TokenState **out)
{
    const Pb__TokenState *state;
    enum err e = token_get(v, kind, token_secret_id(secret), &state);
    if (e == ERR_NOTFOUND) {
        return ERR_AUTH;
    }
    TRY(e);
    if (!verb_token_matches(state->token, kind, secret, client)) {
        return ERR_AUTH;
    }
    if (state->creator != NULL) {
        TRY(token_creator_verify(v, state, client));
    } else {
        TRY(token_access_check(v, state, client));
    }
    TRY(token_named_users_check(v, state));
    *out = dir_token_effective(state);
    return OK;
}

enum err verb_token_find_of_user(struct verb *v, Pb__TokenKind kind, const char *address, const Pb__TokenState **out)
{
    Pb__ReadTokens req = PB__READ_TOKENS__INIT;
    const Pb__ReadTokensResult *r;
    req.kind = kind;
    req.role = PB__TOKEN_ROLE__TOKEN_USER;
    req.scope = (char *)(uintptr_t)address;
    TRY(verb_tokens_read(v, &req, &r));
    *out = NULL;
    if (r->n_tokens > 0) {
        *out = r->tokens[0];
    }
    return OK;
}

enum err verb_grant_find(struct verb *v, const char *address, const Pb__TokenState **out)
{
    return verb_token_find_of_user(v, PB__TOKEN_KIND__TOKEN_GRANT, address, out);
}

/* --- lists --- */

struct token_walk {
    Pb__ReadTokens req;
    uint8_t after[(VERB_CURSOR_BYTES - 1) / 2];
    char scope[VERB_CURSOR_BYTES];
    size_t left;
};

static enum err token_walk_begin(struct verb *v, const char *user, struct token_walk *w)
{
    const struct verb_principal *who = verb_principal(v);
    const struct slice cursor = slice_str(verb_text_or(v, "after", ""));
    if (cursor.n > 2 * sizeof(w->after) || !hex_decode(cursor, w->after)) {
        return verb_refuse(
            v, "after",
            CODED("page.bad_cursor", "the cursor is not valid; use the one that the previous page returned"));
    }
    w->req.after = pb_bytes(slice_make(w->after, cursor.n / 2));
    w->req.role = (Pb__TokenRole)who->role;
    w->req.scope = w->scope;
    if (user != NULL) {
        w->req.role = PB__TOKEN_ROLE__TOKEN_USER;
        snprintf(w->scope, sizeof(w->scope), "%s", user);
    } else if (who->scope != NULL) {
        snprintf(w->scope, sizeof(w->scope), "%s", who->scope);
    }
    return OK;
}

static enum err token_walk_step(struct verb *v, struct token_walk *w, verb_token_visit visit)
{
    const Pb__ReadTokensResult *r;
    w->req.limit = (uint32_t)size_min(w->left, VERB_PAGE_ROWS_MAX);
    TRY(verb_tokens_read(v, &w->req, &r));
    for (size_t i = 0; i < r->n_tokens && w->left > 0; i++, w->left--) {
        if (verb_token_covered(v, r->tokens[i])) {
            TRY(visit(v, r->tokens[i]));
        }
    }
    if (r->next.len > sizeof(w->after)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    w->req.after.len = r->next.len;
    if (r->next.len > 0) {
        memcpy(w->after, r->next.data, r->next.len);
    }
    arena_reset(&v->arena);
    return OK;
}

enum err verb_tokens_page(struct verb *v, Pb__TokenKind kind, const char *user, verb_token_visit visit)
{
    char next[VERB_CURSOR_BYTES] = "";
    struct token_walk w = {.req = PB__READ_TOKENS__INIT, .left = verb_page_limit(v)};
    w.req.kind = kind;
    TRY(token_walk_begin(v, user, &w));
    do {
        TRY(token_walk_step(v, &w, visit));
    } while (w.req.after.len > 0 && w.left > 0);
    if (w.req.after.len == 0) {
        return OK;
    }
    hex_encode(pb_slice(w.req.after), next);
    return verb_next(v, next);
}

enum err verb_tokens_visit(struct verb *v, struct verb_tokens_query query,
                           enum err (*visit)(struct verb *v, const Pb__TokenState *state, void *user), void *user)
{
    Pb__ReadTokens req = PB__READ_TOKENS__INIT;
    SCOPED_BUF(cursor, VERB_CURSOR_BYTES);
    req.kind = query.kind;
    req.role = (Pb__TokenRole)query.role;
    req.scope = (char *)(uintptr_t)query.scope;
    do {
        const Pb__ReadTokensResult *r;
        req.after = pb_bytes(buf_slice(&cursor));
        TRY(verb_tokens_read(v, &req, &r));
        for (size_t i = 0; i < r->n_tokens; i++) {
            if (verb_token_covered(v, r->tokens[i])) {
                TRY(visit(v, r->tokens[i], user));
            }
        }
        buf_reset(&cursor);
        TRY(buf_append_slice(&cursor, pb_slice(r->next)));
        arena_reset(&v->arena);
    } while (cursor.len > 0);
    return OK;
}

/* --- writes --- */

static enum err token_set(struct verb *v, const Pb__OpTokenSet *op)
{
    return verb_directory_call(v, rpc_token_set(op));
}

enum err verb_token_add(struct verb *v, const Pb__OpTokenSet *op, struct token_secret *out)
{
    token_secret_make(rng_system(), out);
    op->add->id = out->id;
    if (op->add->kind != PB__TOKEN_KIND__TOKEN_GRANT) {
        op->add->digest = pb_bytes(slice_make(out->digest, sizeof(out->digest)));
    }
    return token_set(v, op);
}

enum err verb_token_remove(struct verb *v, uint64_t id)
{
    Pb__OpTokenSet op = PB__OP_TOKEN_SET__INIT;
    op.remove = id;
    return token_set(v, &op);
}

enum err verb_token_named(struct verb *v, Pb__TokenKind kind, const Pb__TokenState **out)
{
    const Pb__TokenState *state;
    TRY(token_get(v, kind, token_id_parse(slice_str(verb_text(v, "id"))), &state));
    if (!verb_token_covered(v, state)) {
        return ERR_NOTFOUND;
    }
    *out = state;
    return OK;
}

enum err verb_token_revoke(struct verb *v, Pb__TokenKind kind)
{
    const Pb__TokenState *state;
    TRY(verb_token_named(v, kind, &state));
    verb_token_audit(v, verb_token_login(&v->arena, state->token), state->token, NULL);
    return verb_token_remove(v, state->token->id);
}

/* --- the audit log --- */

static const char *word_append(struct arena *a, const char *words, const char *name, const char *value)
{
    if (words == NULL || value[0] == '\0') {
        return words;
    }
    return arena_printf(a, "%s %s=%s", words, name, value);
}

static const char *token_words(struct arena *a, const Pb__Token *t)
{
    if (t == NULL) {
        return "";
    }
    const char *words = arena_printf(a, "role=%s", verb_role_name(verb_token_role(t)));
    words = word_append(a, words, "scope", t->scope);
    if (t->read_only) {
        words = word_append(a, words, "read_only", "yes");
    }
    if (t->domain_moves) {
        words = word_append(a, words, "domain_moves", "yes");
    } else if (t->no_domain_moves && t->role == PB__TOKEN_ROLE__TOKEN_OPERATOR) {
        words = word_append(a, words, "domain_moves", "no");
    }
    words = word_append(a, words, "networks", t->networks);
    words = word_append(a, words, "suspended", t->distrusted ? "yes" : "");
    if (words != NULL && t->until_s != 0) {
        return arena_printf(a, "%s expires=%" PRId64, words, t->until_s);
    }
    return words;
}

void verb_token_audit(struct verb *v, const char *subject, const Pb__Token *before, const Pb__Token *after)
{
    verb_token_audit_states(v, subject, after != NULL ? after : before, token_words(&v->arena, before),
                            token_words(&v->arena, after));
}

void verb_token_audit_states(struct verb *v, const char *subject, const Pb__Token *t, const char *before,
                             const char *after)
{
    verb_audit(v, subject, before, after);
    if (t->role == PB__TOKEN_ROLE__TOKEN_TENANT) {
        verb_audit_scope(v, t->scope, NULL);
    } else if (t->role > PB__TOKEN_ROLE__TOKEN_TENANT) {
        verb_audit_scope(v, NULL, t->scope);
    } else {
        verb_audit_scope(v, NULL, NULL);
    }
}
