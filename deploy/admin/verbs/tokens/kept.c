#include "deploy/admin/verbs/tokens/kept.h"

#include "deploy/admin/verbs/directory/tenant.h"
#include "storage/directory/tokens.h"

#define KEPT_TOKENS_MAX (DIR_USER_TOKENS_MAX + 1)

/* A page omits the digests, so each token is read again by its id. */
static enum err tokens_of_kind_keep(struct verb *v, Pb__TokenKind kind, const char *user, Pb__UserDirectory *io)
{
    Pb__ReadTokens req = PB__READ_TOKENS__INIT;
    const Pb__ReadTokensResult *page;
    req.kind = kind;
    req.role = PB__TOKEN_ROLE__TOKEN_USER;
    req.scope = (char *)(uintptr_t)user;
    TRY(verb_tokens_read(v, &req, &page));
    for (size_t i = 0; i < page->n_tokens && io->n_tokens < KEPT_TOKENS_MAX; i++) {
        const Pb__ReadTokensResult *one;
        req.id = page->tokens[i]->token->id;
        TRY(verb_tokens_read(v, &req, &one));
        if (one->n_tokens > 0) {
            io->tokens[io->n_tokens++] = one->tokens[0]->token;
        }
    }
    return OK;
}

enum err verb_tokens_keep(struct verb *v, const char *user, Pb__UserDirectory *io)
{
    const enum err e = verb_require(v, FEATURE_TOKEN_CREATORS);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    io->tokens = arena_calloc(&v->arena, KEPT_TOKENS_MAX, sizeof(Pb__Token *));
    TRY_ALLOC(io->tokens);
    TRY(tokens_of_kind_keep(v, PB__TOKEN_KIND__TOKEN_GRANT, user, io));
    return tokens_of_kind_keep(v, PB__TOKEN_KIND__TOKEN_BEARER, user, io);
}

/* ERR_PERM: the caller lacks some of the token's rights. ERR_INVAL, ERR_NOTFOUND: its scope no longer has the user. */
static enum err kept_token_restore(struct verb *v, const char *user, uint64_t tenant, Pb__Token t)
{
    const Pb__Token *own = verb_bearer_token(v);
    const bool is_grant = t.kind == PB__TOKEN_KIND__TOKEN_GRANT;
    Pb__TokenState state = PB__TOKEN_STATE__INIT;
    Pb__OpTokenSet op = PB__OP_TOKEN_SET__INIT;
    *(is_grant ? &t.mailbox : &t.scope) = (char *)(uintptr_t)user;
    state.token = &t;
    state.tenant_id = tenant;
    if (!verb_bearer_includes(v, &state)) {
        return ERR_PERM;
    }
    op.add = &t;
    op.maker = 0;
    if (own != NULL) {
        op.maker = own->id;
    }
    op.restores = true;
    verb_token_audit(v, verb_token_login(&v->arena, &t), NULL, &t);
    const enum err e = verb_directory_call(v, rpc_token_set(&op));
    if (e == ERR_EXISTS) { /* An earlier run has restored it. */
        return OK;
    }
    return e;
}

enum err verb_tokens_restore(struct verb *v, const char *user, const Pb__UserDirectory *kept)
{
    const Pb__HostedDomain *domain;
    if (kept->n_tokens == 0) {
        return OK;
    }
    TRY(verb_domain_owner(v, user, &domain));
    if (!verb_domain_inherits(domain, kept->tenant, kept->generation)) {
        verb_warn_on(v, user, "the user's role and tokens are not restored, because the user has another owner now");
        return OK;
    }
    for (size_t i = 0; i < kept->n_tokens; i++) {
        const enum err e = kept_token_restore(v, user, domain->tenant, *kept->tokens[i]);
        if (e != ERR_PERM && e != ERR_INVAL && e != ERR_NOTFOUND && e != ERR_LIMIT) {
            TRY(e);
        } else if (kept->tokens[i]->kind == PB__TOKEN_KIND__TOKEN_GRANT) {
            verb_warn_on(v, user,
                         "the user's administrator role is not restored, because you cannot grant it to this address");
        } else {
            verb_warn_on(v, user, "the token %s is not restored", kept->tokens[i]->name);
        }
    }
    return OK;
}
