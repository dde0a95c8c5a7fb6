#include <inttypes.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/tokens/rights.h"

static const struct verb_param token_list_params[] = {
    VERB_PAGE_PARAMS,
    {NULL},
};

static const struct verb_cell token_list_rows[] = {
    {"id", CELL_TEXT, "ID of the token, which is needed to revoke it."},
    {"name", CELL_TEXT, "Name of the token, which identifies it in the audit log."},
    VERB_RIGHTS_CELLS,
    {"creator", CELL_TEXT,
     "Address of the person who created the token. Has no value if the token is independent, or if the address is "
     "unknown or outside the caller's scope.",
     .before = "\tcreator="},
    {"state", CELL_TEXT,
     "State of the token: `independent`, `active`, `narrowed` (its creator has lost some of its rights), `suspended` "
     "or "
     "`unknown_creator`. Has no value while the creator's account cannot be read.",
     .before = "\tstate="},
    {"reason", CELL_TEXT,
     "Why the token is suspended: `creator_disabled`, `creator_removed`, `creator_lacks_role`, `creator_restricted`, "
     "`tenant_suspended` or `account_secured`.",
     .only = FORM_LINES | FORM_JSON | FORM_DATA, .before = "\treason="},
    {NULL},
};

static const char *suspension_name(Pb__TokenSuspension suspension)
{
    static const char *const names[] = {
        [PB__TOKEN_SUSPENSION__TOKEN_CREATOR_REMOVED] = "creator_removed",
        [PB__TOKEN_SUSPENSION__TOKEN_CREATOR_LACKS_ROLE] = "creator_lacks_role",
        [PB__TOKEN_SUSPENSION__TOKEN_CREATOR_TENANT_SUSPENDED] = "tenant_suspended",
        [PB__TOKEN_SUSPENSION__TOKEN_CREATOR_RESTRICTED] = "creator_restricted",
        [PB__TOKEN_SUSPENSION__TOKEN_CREATOR_DISTRUSTED] = "account_secured",
        [PB__TOKEN_SUSPENSION__TOKEN_CREATOR_DISABLED] = "creator_disabled",
    };
    if ((size_t)suspension < sizeof(names) / sizeof(names[0])) {
        return names[suspension];
    }
    return NULL;
}

static const char *token_state_name(const Pb__TokenState *state, Pb__TokenSuspension suspension)
{
    if (suspension != PB__TOKEN_SUSPENSION__TOKEN_NOT_SUSPENDED) {
        return "suspended";
    }
    if (state->token->maker_account == 0) {
        if (state->token->independent) {
            return "independent";
        }
        return "unknown_creator";
    }
    if (state->narrowed != NULL) {
        return "narrowed";
    }
    return "active";
}

/* A customer does not learn the addresses of the provider's staff. The list must work while a creator's shard is down,
 * so that tokens can still be revoked. */
static enum err token_creator_values(struct verb *v, const Pb__TokenState *state, struct verb_value out[3])
{
    Pb__TokenSuspension suspension = PB__TOKEN_SUSPENSION__TOKEN_NOT_SUSPENDED;
    bool visible = false;
    if (state->creator != NULL && state->creator->address[0] != '\0') {
        TRY(verb_in_scope(v, state->creator->address, &visible));
    }
    const bool known = verb_token_suspension(v, state, &suspension) == OK;
    out[0] = verb_text_value("creator", visible ? state->creator->address : NULL);
    out[1] = verb_text_value("state", known ? token_state_name(state, suspension) : NULL);
    out[2] = verb_text_value("reason", suspension_name(suspension));
    out[2].hidden = 0;
    if (out[2].none) {
        out[2].hidden = FORM_LINES;
    }
    return OK;
}

static enum err token_list_row(struct verb *v, const Pb__TokenState *state)
{
    const Pb__Token *t = state->token;
    struct verb_value row[2 + VERB_RIGHTS_VALUES + 3] = {{"id", .text = arena_printf(&v->arena, "%016" PRIx64, t->id)},
                                                         {"name", .text = t->name}};
    TRY(verb_rights_values(v, t, row + 2));
    TRY(token_creator_values(v, state, row + 2 + VERB_RIGHTS_VALUES));
    verb_row(v, row, sizeof(row) / sizeof(row[0]));
    return OK;
}

static enum err token_list_run(struct verb *v)
{
    return verb_tokens_page(v, PB__TOKEN_KIND__TOKEN_BEARER, NULL, token_list_row);
}

VERB(token_list) = {
    .name = "token list",
    .group = GROUP_CUSTOMERS,
    .help = "list the tokens of the HTTP API, without their secrets",
    .params = token_list_params,
    .rows = token_list_rows,
    .forms = FORMS_ALL,
    .run = token_list_run,
    .route = "GET /v1/tokens",
    .role = ROLE_DOMAIN,
};
