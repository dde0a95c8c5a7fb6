#include <inttypes.h>

#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tokens/rights.h"

static const struct verb_param console_sessions_params[] = {
    {"address", PARAM_USER, PARAM_OPTIONAL_SUBJECT, "List only this user's sessions."},
    VERB_PAGE_PARAMS,
    {NULL},
};

static const struct verb_cell console_sessions_rows[] = {
    {"id", CELL_TEXT, "Id of the session, which is needed to end it."},
    {"login", CELL_TEXT,
     "Login name of the person who signed in to the console, or who created the sign-in link that opened the session."},
    {"role", CELL_TEXT, "Role that determines what the session may do."},
    {"scope", CELL_TEXT, "Tenant, domain or user to which the session's role is restricted, if any."},
    {"client", CELL_TEXT,
     "IP address from which the session was opened. Hidden from customers if the session was opened with a sign-in "
     "link and is not the current session."},
    {"created", CELL_TIME, "Time at which the session began.", .before = "\tcreated="},
    {"expires", CELL_TIME, "Time at which the session expires.", .before = "\texpires="},
    {"current", CELL_BOOL, "Whether this is the session that sent the current request.", .only = FORM_JSON},
    {NULL},
};

static enum err console_sessions_row(struct verb *v, const Pb__TokenState *state)
{
    const Pb__Token *t = state->token;
    const Pb__Token *own = verb_bearer_token(v);
    enum err e = verb_token_users_check(v, state);
    if (e == ERR_AUTH) {
        return OK;
    }
    TRY(e);
    const bool current = own != NULL && own->id == t->id;
    const char *login = verb_token_login(&v->arena, t);
    const char *client = t->client;
    if (t->by_link && !current && verb_is_scoped(v)) { /* it may be the provider's staff */
        login = "link";
        client = NULL;
    }
    VERB_ROW(v, {"id", .text = arena_printf(&v->arena, "%016" PRIx64, t->id)}, {"login", .text = login},
             {"role", .text = verb_role_name(verb_token_role(t))}, verb_text_value("scope", t->scope),
             {"client", .text = client}, {"created", .seconds = t->created_s}, {"expires", .seconds = t->expires_s},
             {"current", .flag = current});
    return OK;
}

static enum err console_sessions_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    if (!verb_given(v, "address")) {
        return verb_tokens_page(v, PB__TOKEN_KIND__TOKEN_SESSION, NULL, console_sessions_row);
    }
    TRY(verb_user_find(v, verb_text(v, "address"), &user));
    return verb_tokens_page(v, PB__TOKEN_KIND__TOKEN_SESSION, user->name, console_sessions_row);
}

VERB(console_sessions) = {
    .name = "console sessions",
    .group = GROUP_CUSTOMERS,
    .help = "show who is signed in to the console",
    .params = console_sessions_params,
    .rows = console_sessions_rows,
    .forms = FORMS_ALL,
    .run = console_sessions_run,
    .route = "GET /v1/console-sessions",
    .role = ROLE_USER,
};
