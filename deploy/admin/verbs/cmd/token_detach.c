#include "deploy/admin/verbs/tokens/token.h"

static const struct verb_param token_detach_params[] = {
    {"id", PARAM_WORD, PARAM_SUBJECT | PARAM_UNSCOPED, "ID of the token, as shown by `token list`."},
    {NULL},
};

/* The token regains all rights that it was created with, so the caller must have those too. */
static enum err detach_check(struct verb *v, const Pb__TokenState *state)
{
    const enum verb_role own = verb_principal(v)->role;
    enum verb_role creator = verb_token_role(state->token);
    if (state->creator != NULL && state->creator->role != PB__TOKEN_ROLE__TOKEN_NO_ROLE) {
        creator = (enum verb_role)state->creator->role;
    }
    if (own != ROLE_OPERATOR && own >= creator) {
        verb_code(v, "stronger_administrator");
        return verb_fail(
            v, ERR_PERM, NULL,
            CODED("token.detach_role",
                  "only an operator, or a role above the token's creator, can make the token independent"));
    }
    if (!verb_bearer_includes(v, state)) {
        verb_code(v, "stronger_than_caller");
        return verb_fail(v, ERR_PERM, NULL,
                         CODED("token.detach_rights", "the token would have more rights than you have yourself"));
    }
    return OK;
}

static enum err token_detach_run(struct verb *v)
{
    const Pb__Token *own = verb_bearer_token(v);
    const Pb__TokenState *state;
    Pb__OpTokenSet op = PB__OP_TOKEN_SET__INIT;
    TRY(verb_require(v, FEATURE_TOKEN_CREATORS));
    TRY(verb_token_named(v, PB__TOKEN_KIND__TOKEN_BEARER, &state));
    if (state->token->independent) {
        return OK;
    }
    TRY(detach_check(v, state));
    op.detach = state->token->id;
    op.maker = 0;
    if (own != NULL) {
        op.maker = own->id;
    }
    verb_token_audit_states(v, verb_token_login(&v->arena, state->token), state->token, "independent=no",
                            "independent=yes");
    return verb_directory_call(v, rpc_token_set(&op));
}

VERB(token_detach) = {
    .name = "token detach",
    .group = GROUP_CUSTOMERS,
    .help = "make a token independent of the person who created it; this also ends its suspension",
    .params = token_detach_params,
    .missing = PHRASE("no_token", "there is no such token"),
    .run = token_detach_run,
    .route = "POST /v1/tokens/{id}/detach",
    .role = ROLE_TENANT,
};
