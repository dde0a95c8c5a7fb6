#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tokens/console_url.h"
#include "deploy/admin/verbs/tokens/rights.h"
#include "deploy/config/config.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"

#define VALID_MS_MAX (UINT64_C(7) * 24 * 3600 * 1000)

static const struct verb_param console_link_params[] = {
    {"role", PARAM_CHOICE, PARAM_OPTION, "Role of the console session that the sign-in link opens.",
     .choices = VERB_ROLES, .otherwise = "operator"},
    VERB_SCOPE_PARAMS,
    {"valid", PARAM_DURATION, PARAM_OPTION, "How long the sign-in link remains valid, at most 7 days.", .label = "AGE",
     .otherwise = "60s"},
    {"url", PARAM_WORD, PARAM_OPTION, "Base URL of the console to use in the link, instead of the configured api.url.",
     .role = ROLE_OPERATOR},
    {NULL},
};

static const struct verb_cell console_link_fields[] = {
    {"url", CELL_TEXT, "Single-use URL that opens the console and signs in. Null if no console address is configured."},
    {"link", CELL_TEXT, "Secret token that the sign-in link contains, without the rest of the URL."},
    {"expires", CELL_TIME, "Time at which the sign-in link expires if it has not been used."},
    {NULL},
};

/* *out is NULL if the console has no address. */
static enum err link_base_find(struct verb *v, const char **out)
{
    SCOPED(config_fini) struct config config = {0};
    const struct verb_bearer *bearer = verb_principal(v)->token;
    *out = verb_text(v, "url");
    if (*out != NULL) {
        return OK;
    }
    if (bearer != NULL) {
        *out = bearer->console_url;
        return OK;
    }
    TRY(verb_config(v, &config));
    return console_url(&config, &v->arena, out);
}

/* It ends with the token or the grant behind its maker, and with the maker's password. */
static void link_descend(const Pb__Token *own, Pb__Token *link)
{
    if (own == NULL) {
        return;
    }
    link->parent = own->parent;
    if (own->kind == PB__TOKEN_KIND__TOKEN_BEARER) {
        link->parent = own->id;
    }
    link->mailbox = own->mailbox;
    link->mailbox_version = own->mailbox_version;
}

static enum err link_user_bind(struct verb *v, Pb__Token *link)
{
    const Pb__ResolvedTarget *user;
    const Pb__ReadAccountResult *row;
    TRY(verb_account_find(v, link->scope, &user));
    TRY(verb_account_read(v, (struct shard_id){user->shard}, (struct account_id){user->account}, &row));
    if (row->disabled) {
        verb_code(v, "disabled");
        return verb_fail(v, ERR_LOCKED, "scope", CODED("sign_in.disabled", "the user is disabled"));
    }
    link->scope_version = row->version;
    return verb_administrator_guard(v, "scope", link->scope);
}

static enum err link_make(struct verb *v, Pb__Token *link, struct token_secret *out)
{
    const uint64_t valid_ms = verb_number(v, "valid");
    TRY(verb_rights_take(v, link));
    if (valid_ms == 0 || valid_ms > VALID_MS_MAX) {
        return verb_refuse(
            v, "valid",
            CODED("console_link.lifetime", "a sign-in link must be valid for more than 0 seconds and at most 7 days"));
    }
    const int64_t expires_s = (int64_t)((clock_wall_ms(clock_system()) + valid_ms + 999) / 1000);
    link->kind = PB__TOKEN_KIND__TOKEN_LINK;
    if (link->expires_s == 0 || expires_s < link->expires_s) {
        link->expires_s = expires_s;
    }
    link_descend(verb_bearer_token(v), link);
    if (link->role == PB__TOKEN_ROLE__TOKEN_USER) {
        TRY(link_user_bind(v, link));
    }
    verb_token_audit(v, "link", NULL, link);
    return verb_rights_give(v, link, out);
}

static enum err console_link_run(struct verb *v)
{
    Pb__Token link = PB__TOKEN__INIT;
    struct token_secret secret;
    const char *base;
    const char *url = NULL;
    TRY(link_base_find(v, &base));
    if (base == NULL && verb_form(v) == FORM_LINES) {
        return verb_fail(
            v, ERR_INVAL, "url",
            CODED("console_link.no_url",
                  "cannot create a sign-in link, because the console has no address configured; set api.url or "
                  "api.listen, or use --url"));
    }
    TRY(link_make(v, &link, &secret));
    if (base != NULL) {
        url = arena_printf(&v->arena, "%.*s/#link=%s", console_url_bytes(base), base, secret.text);
    }
    if (base != NULL && url == NULL) {
        return ERR_NOMEM;
    }
    verb_created(v);
    if (verb_form(v) == FORM_LINES) {
        verb_say(v, "%s", url);
        return OK;
    }
    VERB_FIELDS(v, verb_text_value("url", url), {"link", .text = secret.text}, {"expires", .seconds = link.expires_s});
    return OK;
}

VERB(console_link) = {
    .name = "console link",
    .group = GROUP_CUSTOMERS,
    .help = "print a single-use sign-in link for the console",
    .summary = "create a single-use sign-in link for the console",
    .params = console_link_params,
    .fields = console_link_fields,
    .forms = FORMS_ALL,
    .run = console_link_run,
    .route = "POST /v1/login-links",
    .role = ROLE_DOMAIN,
};
