#include <inttypes.h>

#include "deploy/admin/verbs/tokens/rights.h"

static const struct verb_param token_list_params[] = {
    VERB_PAGE_PARAMS,
    {NULL},
};

static const struct verb_cell token_list_rows[] = {
    {"id", CELL_TEXT, "ID of the token, which is needed to revoke it."},
    {"name", CELL_TEXT, "Name of the token, which identifies it in the audit log."},
    VERB_RIGHTS_CELLS,
    {NULL},
};

static enum err token_list_row(struct verb *v, const Pb__TokenState *state)
{
    const Pb__Token *t = state->token;
    struct verb_value row[2 + VERB_RIGHTS_VALUES] = {{"id", .text = arena_printf(&v->arena, "%016" PRIx64, t->id)},
                                                     {"name", .text = t->name}};
    TRY(verb_rights_values(v, t, row + 2));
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
