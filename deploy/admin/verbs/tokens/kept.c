#include "deploy/admin/verbs/tokens/kept.h"

#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "storage/directory/tokens.h"
#include "storage/mailbox/key.h"

#define KEPT_TOKENS_MAX (DIR_USER_TOKENS_MAX + 1)

/* Sets `generation` to the version of the account's credentials, or to 0 if the account is gone. */
static enum err creator_version_read(struct verb *v, Pb__AccountPointer *io)
{
    const Pb__ReadAccountResult *row = NULL;
    TRY(store_optional(verb_account_read(v, (struct shard_id){io->shard}, (struct account_id){io->account}, &row)));
    io->generation = 0;
    if (row != NULL) {
        io->generation = row->version;
    }
    return OK;
}

static enum err creator_keep(struct verb *v, const Pb__TokenState *state, const char *user, Pb__UserDirectory *io)
{
    const Pb__TokenCreator *creator = state->creator;
    if (state->token->kind != PB__TOKEN_KIND__TOKEN_BEARER || creator == NULL || creator->account == NULL ||
        strcmp(creator->address, user) == 0) {
        return OK;
    }
    Pb__AccountPointer *kept = arena_alloc(&v->arena, sizeof(*kept));
    TRY_ALLOC(kept);
    pb__account_pointer__init(kept);
    kept->account = creator->account->account;
    kept->shard = creator->account->shard;
    io->creators[io->n_creators++] = kept;
    return creator_version_read(v, kept);
}

/* `user secure` and a handover suspend the creator's tokens, but cannot reach those of a removed user. Both change the
 * creator's credentials, so any such change suspends the token when it is restored. */
static enum err kept_token_distrust(struct verb *v, const Pb__UserDirectory *kept, Pb__Token *io)
{
    for (size_t i = 0; i < kept->n_creators && io->kind == PB__TOKEN_KIND__TOKEN_BEARER; i++) {
        Pb__AccountPointer now = *kept->creators[i];
        if (now.account == io->maker_account) {
            TRY(creator_version_read(v, &now));
            io->distrusted = io->distrusted || now.generation != kept->creators[i]->generation;
        }
    }
    return OK;
}

/* A page of tokens omits their digests, so each token is read again by its id. */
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
            TRY(creator_keep(v, one->tokens[0], user, io));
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
    io->creators = arena_calloc(&v->arena, KEPT_TOKENS_MAX, sizeof(Pb__AccountPointer *));
    TRY_ALLOC(io->tokens);
    TRY_ALLOC(io->creators);
    TRY(tokens_of_kind_keep(v, PB__TOKEN_KIND__TOKEN_GRANT, user, io));
    return tokens_of_kind_keep(v, PB__TOKEN_KIND__TOKEN_BEARER, user, io);
}

/* ERR_PERM: the caller lacks some of the token's rights. ERR_INVAL, ERR_NOTFOUND: the user is outside the token's
 * scope. */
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
        verb_warn_on(v, user,
                     CODED("token.unrestored_owner",
                           "the user's role and tokens are not restored, because the user has another owner now"));
        return OK;
    }
    for (size_t i = 0; i < kept->n_tokens; i++) {
        TRY(kept_token_distrust(v, kept, kept->tokens[i]));
        const enum err e = kept_token_restore(v, user, domain->tenant, *kept->tokens[i]);
        if (e != ERR_PERM && e != ERR_INVAL && e != ERR_NOTFOUND && e != ERR_LIMIT) {
            TRY(e);
        } else if (kept->tokens[i]->kind == PB__TOKEN_KIND__TOKEN_GRANT) {
            verb_warn_on(
                v, user,
                CODED("token.unrestored_role",
                      "the user's administrator role is not restored, because you cannot grant it to this address"));
        } else {
            verb_warn_on(v, user, CODED("token.unrestored name", "the token %s is not restored"),
                         kept->tokens[i]->name);
        }
    }
    return OK;
}
