/* Each domain names its issuer in a setting of its own. Those are written first, and count once the issuer is there. */
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/domains/external_login.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/backend/settings.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/domain_name.h"

#define ISSUER PB__SETTING_KIND__SETTING_ISSUER
#define DOMAIN_ISSUER PB__SETTING_KIND__SETTING_DOMAIN_ISSUER
#define ISSUER_NAME_BYTES_MAX 63
#define TEXT_BYTES_MAX 1024

static enum err issuer_text_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_number)
{
    char option[64];
    *out_number = 0;
    if (text[0] == '\0' || strlen(text) > TEXT_BYTES_MAX || !verb_printable(text)) {
        return verb_fail(
            v, ERR_INVAL, p->name,
            CODED("issuer.bad_text option", "%s must be 1 to 1,024 bytes long, without control characters"),
            verb_option_name(p->name, option));
    }
    return OK;
}

static const struct verb_param issuer_add_params[] = {
    {"name", PARAM_WORD, PARAM_SUBJECT, "Name by which you refer to this OAuth issuer."},
    {"issuer", PARAM_TEXT, PARAM_OPTION | PARAM_REQUIRED,
     "URL of the issuer, exactly as it appears in the `iss` claim of its tokens.", .label = "URL",
     .check = verb_external_url_check},
    {"audience", PARAM_TEXT, PARAM_OPTION | PARAM_REQUIRED,
     "Value that tokens must have in their `aud` claim to be accepted for mail logins.", .label = "TEXT",
     .check = issuer_text_check},
    {"domains", PARAM_TEXT, PARAM_OPTION | PARAM_REQUIRED,
     "Comma-separated list of the domains whose users may log in with this issuer's tokens."},
    {"claim", PARAM_TEXT, PARAM_OPTION, "Name of the token claim that contains the user's address.", .label = "NAME",
     .otherwise = "email", .check = issuer_text_check},
    {"allow_unverified_email", PARAM_FLAG, PARAM_OPTION,
     "Accept the `email` claim of a token even if the OAuth issuer has not verified that address. Use this only if "
     "users cannot change their own address at the issuer."},
    {"jwks", PARAM_TEXT, PARAM_OPTION,
     "URL of the issuer's signing keys (JWKS). Needed only if the issuer's OpenID configuration does not specify it.",
     .label = "URL", .excludes = "introspect", .check = verb_external_url_check},
    {"introspect", PARAM_TEXT, PARAM_OPTION,
     "URL of the OAuth issuer's token introspection endpoint. If set, that endpoint validates the tokens, and they do "
     "not have to be JWTs.",
     .label = "URL", .needs = "client", .check = verb_external_url_check},
    {"client", PARAM_TEXT, PARAM_OPTION, "Client id with which to authenticate at the introspection endpoint.",
     .label = "ID", .needs = "password_file", .check = issuer_text_check},
    {"password_file", PARAM_INPUT, PARAM_OPTION,
     "Client secret with which to authenticate at the introspection endpoint.", .label = "FILE", .needs = "introspect"},
    {"ca_file", PARAM_INPUT, PARAM_OPTION,
     "CA certificates to trust for connections to the issuer, instead of the system's CA certificates.",
     .label = "FILE"},
    {"replace", PARAM_FLAG, PARAM_OPTION, "Replace an existing issuer that has the same name."},
    {NULL},
};

struct new_issuer {
    char *name;
    Pb__Issuer issuer;
    Pb__DomainIssuer of_domain;
    struct verb_set domains;
    struct verb_issuer_domains before;
};

static void new_issuer_fini(struct new_issuer *n)
{
    verb_issuer_domains_fini(&n->before);
}

/* --- the request --- */

static enum err issuer_name_read(struct verb *v, char **out)
{
    char *name = arena_strdup(&v->arena, verb_text(v, "name"));
    TRY_ALLOC(name);
    if (strlen(name) > ISSUER_NAME_BYTES_MAX || name[0] == '-' || strchr(name, '.') != NULL ||
        !domain_name_valid(slice_str(name), DOMAIN_DNS)) {
        return verb_fail(v, ERR_INVAL, "name",
                         CODED("issuer.bad_name", "the issuer's name must consist of at most 63 letters, digits, '-' "
                                                  "and '_', and must not begin with '-'"));
    }
    for (char *p = name; *p != '\0'; p++) {
        *p = (char)ascii_lower((uint8_t)*p);
    }
    *out = name;
    return OK;
}

static enum err issuer_domains_parse(struct verb *v, struct verb_set *out)
{
    struct slice rest = slice_str(verb_text(v, "domains"));
    char **list = arena_calloc(&v->arena, rest.n + 1, sizeof(char *));
    size_t n = 0;
    TRY_ALLOC(list);
    do {
        const char *domain = arena_slice_str(&v->arena, piece_take(&rest, ','));
        TRY_ALLOC(domain);
        if (domain[0] == '\0') {
            return verb_fail(v, ERR_INVAL, "domains",
                             CODED("issuer.bad_domains",
                                   "--domains must be a comma-separated list of domains, without empty entries"));
        }
        const char *typed = verb_safe(&v->arena, domain);
        TRY(verb_missing(v, verb_domain_find(v, domain, &domain), typed, VERB_NO_SUCH_DOMAIN));
        list[n++] = (char *)(uintptr_t)domain;
    } while (rest.n > 0);
    *out = verb_set_of(list, n);
    return OK;
}

static enum err new_issuer_read(struct verb *v, struct new_issuer *n)
{
    TRY(issuer_name_read(v, &n->name));
    n->issuer.url = (char *)(uintptr_t)verb_text(v, "issuer");
    n->issuer.audience = (char *)(uintptr_t)verb_text(v, "audience");
    n->issuer.claim = (char *)(uintptr_t)verb_text(v, "claim");
    n->issuer.allow_unverified_email = verb_given(v, "allow_unverified_email");
    n->issuer.jwks = (char *)(uintptr_t)verb_text_or(v, "jwks", "");
    n->issuer.introspect = (char *)(uintptr_t)verb_text_or(v, "introspect", "");
    n->issuer.client = (char *)(uintptr_t)verb_text_or(v, "client", "");
    n->of_domain.name = n->name;
    n->of_domain.url = n->issuer.url;
    TRY(verb_external_secret_read(v, "password_file", &n->issuer.password));
    TRY(verb_external_authorities_read(v, &n->issuer.authorities));
    return issuer_domains_parse(v, &n->domains);
}

/* --- what is in the way --- */

static enum err issuer_name_check(struct verb *v, const Pb__Setting *stored)
{
    if (stored != NULL && stored->version != 0 && !verb_given(v, "replace")) {
        return verb_fail(v, ERR_EXISTS, "name",
                         CODED("issuer.exists", "an issuer with this name already exists; use --replace to change it"));
    }
    return OK;
}

/* A domain may still name an issuer that is gone, if a verb was interrupted. */
static enum err domain_is_free_check(struct verb *v, const struct new_issuer *n, const Pb__Setting *domain)
{
    Pb__Setting *other;
    if (domain == NULL || domain->domain_issuer == NULL || strcmp(domain->domain_issuer->name, n->name) == 0) {
        return OK;
    }
    TRY(verb_setting_get(v, ISSUER, domain->domain_issuer->name, &other));
    if (other != NULL && strcmp(other->issuer->url, domain->domain_issuer->url) == 0) {
        return verb_fail(v, ERR_EXISTS, "domains",
                         CODED("issuer.domain_taken domain issuer",
                               "the domain %s already has the issuer %s, and a domain can have only one OAuth issuer"),
                         domain->name, other->name);
    }
    return OK;
}

static enum err new_issuer_check(struct verb *v, const struct new_issuer *n)
{
    Pb__Setting *stored;
    TRY(verb_require(v, FEATURE_EXTERNAL_LOGINS));
    if (n->issuer.allow_unverified_email) {
        TRY(verb_require(v, FEATURE_UNVERIFIED_EMAIL));
    }
    TRY(verb_setting_get(v, ISSUER, n->name, &stored));
    TRY(issuer_name_check(v, stored));
    for (size_t i = 0; i < n->domains.n; i++) {
        TRY(verb_setting_get(v, DOMAIN_ISSUER, n->domains.list[i], &stored));
        TRY(domain_is_free_check(v, n, stored));
    }
    return OK;
}

static enum err issuer_is_stored(struct verb *v, struct new_issuer *n, bool *out)
{
    const Pb__Setting setting = {.name = n->name, .issuer = &n->issuer};
    struct verb_set domains;
    bool same;
    TRY(verb_setting_is(v, ISSUER, n->name, &n->issuer.base, &same));
    TRY(verb_issuer_domains_of(v, &n->before, &setting, &domains));
    domains = verb_set_of(domains.list, domains.n);
    *out = same && verb_set_same(&domains, &n->domains);
    return OK;
}

/* --- the writes --- */

static enum err domain_issuer_put(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct new_issuer *n = user;
    TRY(domain_is_free_check(v, n, op->setting));
    op->setting->domain_issuer = &n->of_domain;
    return OK;
}

static enum err issuer_put(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct new_issuer *n = user;
    const char *before = "";
    TRY(issuer_name_check(v, op->setting));
    if (op->setting->issuer != NULL) {
        struct verb_set domains;
        TRY(verb_issuer_domains_of(v, &n->before, op->setting, &domains));
        before = verb_issuer_options(v, op->setting->issuer, &domains);
    }
    verb_audit(v, n->name, before, verb_issuer_options(v, &n->issuer, &n->domains));
    op->setting->issuer = &n->issuer;
    return OK;
}

static enum err issuer_add_run(struct verb *v)
{
    SCOPED(new_issuer_fini) struct new_issuer n = {.issuer = PB__ISSUER__INIT, .of_domain = PB__DOMAIN_ISSUER__INIT};
    TRY(new_issuer_read(v, &n));
    TRY(new_issuer_check(v, &n));
    TRY(verb_issuer_domains_read(v, &n.before));
    bool is_stored;
    TRY(issuer_is_stored(v, &n, &is_stored));
    if (is_stored) {
        return OK;
    }
    TRY(verb_issuer_domains_drop(v, &n.before, n.name, &n.domains));
    for (size_t i = 0; i < n.domains.n; i++) {
        TRY(verb_setting_change(v, DOMAIN_ISSUER, n.domains.list[i], domain_issuer_put, &n));
    }
    TRY(verb_setting_change(v, ISSUER, n.name, issuer_put, &n));
    backend_pause(SETTINGS_KEEP_MS);
    return OK;
}

VERB(issuer_add) = {
    .name = "issuer add",
    .group = GROUP_USERS,
    .help = "allow the users of the given domains to log in with OAuth tokens from an issuer",
    .params = issuer_add_params,
    .usage = "NAME --issuer URL --audience TEXT --domains DOMAINS [--claim NAME] [--allow-unverified-email] "
             "[--jwks URL] [--introspect URL --client ID --password-file FILE] [--ca-file FILE] [--replace]",
    .missing = VERB_NO_SUCH_DOMAIN,
    .errors = {{ERR_LIMIT,
                PHRASE("issuer.limit", "a cluster can have at most 10,000 issuers of OAuth tokens; remove one first")}},
    .run = issuer_add_run,
    .route = "POST /v1/issuers",
};
