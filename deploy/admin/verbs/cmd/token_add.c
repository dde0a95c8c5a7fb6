#include <inttypes.h>

#include "deploy/admin/verbs/logins/options.h"
#include "deploy/admin/verbs/tokens/rights.h"

static const struct verb_param token_add_params[] = {
    {"name", PARAM_WORD, PARAM_SUBJECT | PARAM_UNSCOPED, "Name of the token, which identifies it in the audit log.",
     .check = verb_label_check},
    {"role", PARAM_CHOICE, PARAM_OPTION | PARAM_REQUIRED, "Role of the token, which determines what it may do.",
     .choices = VERB_ROLES},
    VERB_SCOPE_PARAMS,
    {"expires", PARAM_TIME, PARAM_OPTION | PARAM_NULLABLE,
     "When the new token expires. By default, it expires at the same time as the credentials that are used to create "
     "it.",
     .label = "TIME|AGE", .check = verb_expires_check},
    {"networks", PARAM_WORD, PARAM_OPTION | PARAM_REPEATED | PARAM_UNSCOPED | PARAM_NULLABLE,
     "Networks from which the new token may be used. By default, it has the same network restriction as the "
     "credentials that are used to create it.",
     .label = "NETWORK"},
    {NULL},
};

static const struct verb_cell token_add_fields[] = {
    {"id", CELL_TEXT, "ID of the token, which is needed to revoke it."},
    {"name", CELL_TEXT, "Name of the token, which identifies it in the audit log."},
    {"token", CELL_TEXT, "The secret token. It is returned only once, and cannot be retrieved later."},
    VERB_RIGHTS_CELLS,
    {NULL},
};

static enum err token_add_run(struct verb *v)
{
    Pb__Token t = PB__TOKEN__INIT;
    struct token_secret secret;
    struct verb_value rights[VERB_RIGHTS_VALUES];
    t.kind = PB__TOKEN_KIND__TOKEN_BEARER;
    TRY(verb_rights_take(v, &t));
    TRY(verb_rights_narrow(v, &t));
    t.name = (char *)(uintptr_t)verb_text(v, "name");
    verb_token_audit(v, verb_token_login(&v->arena, &t), NULL, &t);
    TRY(verb_rights_give(v, &t, &secret));
    verb_created(v);
    if (verb_form(v) == FORM_LINES) {
        verb_say(v, "%s", secret.text);
        return OK;
    }
    TRY(verb_rights_values(v, &t, rights));
    VERB_FIELDS(v, {"id", .text = arena_printf(&v->arena, "%016" PRIx64, t.id)}, {"name", .text = t.name},
                {"token", .text = secret.text});
    verb_fields(v, rights, VERB_RIGHTS_VALUES);
    return OK;
}

VERB(token_add) = {
    .name = "token add",
    .group = GROUP_CUSTOMERS,
    .help = "create a token for the HTTP API, and print it once",
    .summary = "create a token for this API; the token is returned only in this response",
    .params = token_add_params,
    .fields = token_add_fields,
    .forms = FORMS_ALL,
    .errors = {{ERR_LIMIT, PHRASE("rights.tokens",
                                  "a scope can have at most 100 tokens, and a user at most 20; remove one first")}},
    .run = token_add_run,
    .route = "POST /v1/tokens",
    .role = ROLE_DOMAIN,
};
