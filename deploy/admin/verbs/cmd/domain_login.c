#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/domains/external_login.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/backend/backend_caches.h"
#include "frontend/backend/settings.h"
#include "storage/mailbox/pb.h"

#define LOGIN_URL PB__SETTING_KIND__SETTING_LOGIN_URL

static const struct verb_param domain_login_params[] = {
    {"domain", PARAM_OUR_DOMAIN, PARAM_SUBJECT, "Name of the domain."},
    {"url", PARAM_TEXT, PARAM_OPTION, "URL of the external service that verifies the passwords of the domain's users.",
     .check = verb_external_url_check},
    {"token_file", PARAM_INPUT, PARAM_OPTION, "Bearer token to send to the external service that verifies passwords.",
     .label = "FILE", .needs = "url", .member = "token"},
    {"ca_file", PARAM_INPUT, PARAM_OPTION,
     "CA certificates to trust for the external service that verifies passwords, instead of the system's CA "
     "certificates.",
     .label = "FILE", .needs = "url", .member = "ca"},
    {"off", PARAM_FLAG, PARAM_OPTION,
     "Stop using the external service that verifies passwords, so that logins are checked against the locally stored "
     "passwords again.",
     .excludes = "url"},
    {NULL},
};

static const struct verb_cell domain_login_fields[] = {
    {"domain", CELL_TEXT, "Name of the domain, in its stored form."},
    {"url", CELL_TEXT,
     "URL of the external service that verifies the passwords of the domain's users. Null if the locally stored "
     "passwords are used."},
    {"token", CELL_BOOL, "Whether a bearer token is sent to the external service that verifies passwords."},
    {NULL},
};

struct login_change {
    Pb__LoginUrl *wanted; /* NULL: none */
    bool had_url;
};

static const char *login_url_state(struct verb *v, const Pb__LoginUrl *url)
{
    if (url == NULL) {
        return "";
    }
    return arena_printf(&v->arena, "url=%s", url->url);
}

static bool login_url_same(const Pb__LoginUrl *a, const Pb__LoginUrl *b)
{
    if (a == NULL || b == NULL) {
        return a == b;
    }
    return strcmp(a->url, b->url) == 0 && strcmp(a->token, b->token) == 0 &&
           slice_eq(pb_slice(a->authorities), pb_slice(b->authorities));
}

/* Returns ERR_EXISTS if nothing changes. */
static enum err login_url_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct login_change *c = user;
    c->had_url = op->setting->login_url != NULL;
    if (login_url_same(op->setting->login_url, c->wanted)) {
        return ERR_EXISTS;
    }
    verb_audit(v, op->setting->name, login_url_state(v, op->setting->login_url), login_url_state(v, c->wanted));
    op->setting->login_url = c->wanted;
    op->remove = c->wanted == NULL;
    return OK;
}

/* Returns when every frontend goes by it. They learn of a domain's first URL with the addresses of its users. */
static enum err login_url_change(struct verb *v, const char *domain)
{
    Pb__LoginUrl url = PB__LOGIN_URL__INIT;
    struct login_change change = {.wanted = NULL};
    if (verb_given(v, "url")) {
        url.url = (char *)(uintptr_t)verb_text(v, "url");
        TRY(verb_external_secret_read(v, "token_file", &url.token));
        TRY(verb_external_authorities_read(v, &url.authorities));
        change.wanted = &url;
    }
    enum err e = verb_setting_change(v, LOGIN_URL, domain, login_url_edit, &change);
    if (e == ERR_EXISTS) {
        return OK;
    }
    TRY(e);
    backend_pause(change.had_url ? SETTINGS_KEEP_MS : BACKEND_RESOLVED_MS);
    return OK;
}

static enum err domain_login_run(struct verb *v)
{
    Pb__Setting *setting;
    const char *domain;
    const char *url = NULL;
    TRY(verb_domain_find(v, verb_text(v, "domain"), &domain));
    if (verb_given(v, "url") || verb_given(v, "off")) {
        TRY(login_url_change(v, domain));
    }
    TRY(verb_setting_get(v, LOGIN_URL, domain, &setting));
    if (setting != NULL) {
        url = setting->login_url->url;
    }
    VERB_FIELDS(v, {"domain", .text = domain}, {"url", .text = url},
                {"token", .flag = setting != NULL && setting->login_url->token[0] != '\0'});
    return OK;
}

VERB(domain_login) = {
    .name = "domain login",
    .group = GROUP_USERS,
    .help = "show or set the URL of an external service, such as a control panel or pillarbox-ldap, that verifies the "
            "passwords of a domain's users",
    .params = domain_login_params,
    .usage = "DOMAIN [--url URL [--token-file FILE] [--ca-file FILE] | --off] [--json]",
    .fields = domain_login_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = domain_login_run,
    .route = "PATCH /v1/domains/{domain}/login",
    .traits = VERB_LONG,
};
