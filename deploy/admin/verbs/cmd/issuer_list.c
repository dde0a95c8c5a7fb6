#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/domains/external_login.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"

static const struct verb_cell issuer_list_rows[] = {
    {"name", CELL_TEXT, "Name of the OAuth issuer."},
    {"options", CELL_TEXT, "Settings of the issuer, written as options of `issuer add`.", .only = FORMS_TEXT,
     .before = " "},
    {"issuer", CELL_TEXT, "URL of the issuer, as it appears in the `iss` claim of its tokens.", .only = FORM_JSON},
    {"audience", CELL_TEXT, "Value that tokens must have in their `aud` claim.", .only = FORM_JSON},
    {"domains", CELL_TEXTS, "Domains whose users may log in with this issuer's tokens.", .only = FORM_JSON},
    {"claim", CELL_TEXT, "Name of the token claim that contains the user's address.", .only = FORM_JSON},
    {"jwks", CELL_TEXT,
     "URL of the issuer's signing keys (JWKS). If empty, the URL is read from the issuer's OpenID configuration.",
     .only = FORM_JSON},
    {"introspect", CELL_TEXT,
     "URL of the issuer's token introspection endpoint. If empty, tokens are validated locally.", .only = FORM_JSON},
    {"client", CELL_TEXT, "Client id used to authenticate at the introspection endpoint.", .only = FORM_JSON},
    {"allow_unverified_email", CELL_BOOL,
     "Whether the `email` claim is accepted even if the issuer has not verified the address.", .only = FORM_JSON},
    {NULL},
};

static enum err issuer_row(struct verb *v, const Pb__Setting *setting, void *all)
{
    const Pb__Issuer *i = setting->issuer;
    struct verb_set domains;
    TRY(verb_issuer_domains_of(v, all, setting, &domains));
    VERB_ROW(v, {"name", .text = setting->name}, {"options", .text = verb_issuer_options(v, i, &domains)},
             {"issuer", .text = i->url}, {"audience", .text = i->audience},
             {"domains", .texts = domains.list, .n = domains.n}, {"claim", .text = i->claim}, {"jwks", .text = i->jwks},
             {"introspect", .text = i->introspect}, {"client", .text = i->client},
             {"allow_unverified_email", .flag = i->allow_unverified_email});
    return OK;
}

static enum err issuer_list_run(struct verb *v)
{
    SCOPED(verb_issuer_domains_fini) struct verb_issuer_domains all = {.first = NULL};
    TRY(verb_issuer_domains_read(v, &all));
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_ISSUER, issuer_row, &all);
}

VERB(issuer_list) = {
    .name = "issuer list",
    .group = GROUP_USERS,
    .help = "list the issuers of OAuth tokens, without passwords",
    .rows = issuer_list_rows,
    .forms = FORMS_ALL,
    .run = issuer_list_run,
    .route = "GET /v1/issuers",
};
