#include "deploy/admin/verbs/tokens/rights.h"

static const struct verb_param admin_list_params[] = {
    VERB_PAGE_PARAMS,
    {NULL},
};

static const struct verb_cell admin_list_rows[] = {
    {"address", CELL_TEXT, "Address of the administrator."},
    VERB_RIGHTS_CELLS,
    {NULL},
};

static enum err admin_list_row(struct verb *v, const Pb__TokenState *state)
{
    struct verb_value row[1 + VERB_RIGHTS_VALUES] = {{"address", .text = state->token->mailbox}};
    TRY(verb_rights_values(v, state->token, row + 1));
    verb_row(v, row, sizeof(row) / sizeof(row[0]));
    return OK;
}

static enum err admin_list_run(struct verb *v)
{
    return verb_tokens_page(v, PB__TOKEN_KIND__TOKEN_GRANT, NULL, admin_list_row);
}

VERB(admin_list) = {
    .name = "admin list",
    .group = GROUP_CUSTOMERS,
    .help = "list the users who have a role in the console",
    .params = admin_list_params,
    .rows = admin_list_rows,
    .forms = FORMS_ALL,
    .run = admin_list_run,
    .route = "GET /v1/administrators",
    .role = ROLE_DOMAIN,
};
