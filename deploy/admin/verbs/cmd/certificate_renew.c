#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/acme/acme_plan.h"
#include "proto/base/clock.h"

#define CUSTOMER_WAIT_S (15 * 60)

static const struct verb_param certificate_renew_params[] = {
    {"name", PARAM_WORD, PARAM_SUBJECT,
     "Host name whose certificate is to be renewed. If a hosted domain is given instead, the certificates of all its "
     "host names are renewed.",
     .member = "domain"},
    {NULL},
};

/* user: the one name that is meant, or NULL for all that the setting has. */
static enum err make_due(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const char *only = user;
    const Pb__AcmeNames *names = acme_names_of(op->setting);
    enum err e = ERR_NOTFOUND;
    for (size_t i = 0; names != NULL && i < names->n_names; i++) {
        Pb__AcmeName *n = names->names[i];
        if (only == NULL || strcmp(n->name, only) == 0) {
            verb_audit(v, n->name, arena_printf(&v->arena, "failures=%u", n->failures), "failures=0 next_try=now");
            n->next_try_s = 0;
            n->failures = 0;
            e = OK;
        }
    }
    return e;
}

/* ERR_NOTFOUND: orders do not pause. */
static enum err end_pause(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    Pb__AcmeAccount *account = op->setting->acme_account;
    (void)user;
    if (account == NULL || account->failures == 0) {
        return ERR_NOTFOUND;
    }
    verb_audit(v, "ACME account", arena_printf(&v->arena, "failures=%u", account->failures), "failures=0");
    account->paused_until_s = 0;
    account->failures = 0;
    return OK;
}

/* A host name, else a domain with all its names, else a name in a domain. */
static enum err name_renew(struct verb *v, const char *ascii)
{
    const char *dot = strchr(ascii, '.');
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_ACME_HOST, ascii, make_due, NULL);
    if (e == ERR_NOTFOUND) {
        e = verb_setting_change(v, PB__SETTING_KIND__SETTING_ACME_DOMAIN, ascii, make_due, NULL);
    }
    if (e == ERR_NOTFOUND && dot != NULL && dot[1] != '\0') {
        e = verb_setting_change(v, PB__SETTING_KIND__SETTING_ACME_DOMAIN, dot + 1, make_due, (void *)(uintptr_t)ascii);
    }
    return e;
}

/* All customers share the authority's limits. So one of them only brings the next try of a failed name forward, and not
 * to now. ERR_EXISTS: there is nothing to change. */
static enum err retry_sooner(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const Pb__AcmeNames *names = acme_names_of(op->setting);
    const int64_t soon_s = clock_wall_s(clock_system()) + CUSTOMER_WAIT_S;
    enum err e = ERR_EXISTS;
    (void)user;
    if (names == NULL) {
        return ERR_NOTFOUND;
    }
    for (size_t i = 0; i < names->n_names; i++) {
        Pb__AcmeName *n = names->names[i];
        if (n->failures > 0 && n->next_try_s > soon_s) {
            verb_audit(v, op->setting->name, "", arena_printf(&v->arena, "name=%s next_try=soon", n->name));
            n->next_try_s = soon_s;
            e = OK;
        }
    }
    return e;
}

static enum err customer_renew(struct verb *v)
{
    const char *domain;
    TRY(verb_domain_find(v, verb_text(v, "name"), &domain));
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_ACME_DOMAIN, domain, retry_sooner, NULL);
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

static enum err certificate_renew_run(struct verb *v)
{
    const char *ascii;
    TRY(verb_require(v, FEATURE_ACME));
    if (verb_is_scoped(v)) {
        return customer_renew(v);
    }
    TRY(verb_domain_new(v, verb_text(v, "name"), &ascii));
    TRY(name_renew(v, ascii));
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_ACME_ACCOUNT, "*", end_pause, NULL);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

VERB(certificate_renew) = {
    .name = "certificate renew",
    .group = GROUP_START,
    .help = "order a certificate through ACME now, for a host name or for all host names of a domain; this also ends "
            "the pause that follows failed orders",
    .params = certificate_renew_params,
    .missing = PHRASE("no_certificate",
                      "no certificate for this name is managed through ACME (see `pillarbox ctl certificate list`)"),
    .errors = {VERB_SETTING_TOO_LARGE},
    .run = certificate_renew_run,
    .route = "POST /v1/domains/{domain}/certificates/renew",
    .role = ROLE_TENANT,
};
