#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/config/local_time.h"
#include "frontend/acme/acme_plan.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"

static const struct verb_param certificate_list_params[] = {
    {"domain", PARAM_OUR_DOMAIN, PARAM_OPTIONAL_SUBJECT, "List only the host names of this domain."},
    {NULL},
};

static const struct verb_cell certificate_list_rows[] = {
    {"name", CELL_TEXT, "Host name that the certificate is for."},
    {"domain", CELL_TEXT, "Hosted domain for which this host name's certificate is ordered, if any.",
     .only = FORM_JSON},
    {"certificate", CELL_TEXT, "State of the certificate: none, valid or expired."},
    {"expires", CELL_TIME, "Time at which the certificate expires."},
    {"next_try", CELL_TIME, "Time of the next attempt to order a certificate for this host name."},
    {"failures", CELL_NUMBER, "Number of consecutive failed certificate orders for this host name."},
    {"error", CELL_TEXT, "Error message of the most recent failed certificate order."},
    {NULL},
};

struct certificate_list_listing {
    int64_t now_s;
    int64_t earliest_s; /* for a try: now, or when the pause of all orders ends */
};

static const char *state_of(const Pb__AcmeName *name, int64_t now_s)
{
    if (name->chain.len == 0) {
        return "none";
    }
    if (name->expires_s < now_s) {
        return "expired";
    }
    return "valid";
}

static enum err name_rows(struct verb *v, const Pb__Setting *setting, void *user)
{
    const struct certificate_list_listing *l = user;
    const Pb__AcmeNames *names = acme_names_of(setting);
    for (size_t i = 0; i < names->n_names; i++) {
        const Pb__AcmeName *n = names->names[i];
        if (n->is_host) {
            continue;
        }
        VERB_ROW(v, {"name", .text = n->name}, {"domain", .text = setting->name, .none = setting->acme_domain == NULL},
                 {"certificate", .text = state_of(n, l->now_s)},
                 {"expires", .seconds = n->expires_s, .none = n->chain.len == 0},
                 {"next_try", .seconds = (int64_t)u64_max((uint64_t)n->next_try_s, (uint64_t)l->earliest_s)},
                 {"failures", .number = n->failures}, {"error", .text = n->error, .none = n->error[0] == '\0'});
    }
    return OK;
}

static enum err pause_find(struct verb *v, struct certificate_list_listing *l)
{
    char until[32];
    Pb__Setting *account;
    l->earliest_s = l->now_s;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_ACME_ACCOUNT, "*", &account));
    if (account != NULL && account->acme_account->paused_until_s > l->now_s) {
        l->earliest_s = account->acme_account->paused_until_s;
        local_time_format(l->earliest_s, until);
        verb_warn_plain(
            v,
            CODED("certificate.paused until",
                  "all certificate orders are paused until %s, because the certificate authority has failed or "
                  "is rate-limiting this cluster"),
            until);
    }
    return OK;
}

static enum err domain_name_rows(struct verb *v, struct certificate_list_listing *l)
{
    const char *domain;
    Pb__Setting *setting;
    TRY(verb_domain_find(v, verb_text(v, "domain"), &domain));
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_ACME_DOMAIN, domain, &setting));
    if (setting == NULL) {
        return OK;
    }
    return name_rows(v, setting, l);
}

static enum err certificate_list_run(struct verb *v)
{
    struct certificate_list_listing l = {.now_s = clock_wall_s(clock_system())};
    TRY(verb_require(v, FEATURE_ACME));
    TRY(pause_find(v, &l));
    if (verb_given(v, "domain")) {
        return domain_name_rows(v, &l);
    }
    if (verb_is_scoped(v)) {
        return verb_fail(v, ERR_PERM, NULL,
                         CODED("certificate.needs_domain", "listing the certificates of all domains requires the "
                                                           "provider role; name one of your domains instead"));
    }
    TRY(verb_setting_list(v, PB__SETTING_KIND__SETTING_ACME_HOST, name_rows, &l));
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_ACME_DOMAIN, name_rows, &l);
}

VERB(certificate_list) = {
    .name = "certificate list",
    .group = GROUP_START,
    .help = "list the host names whose certificates are managed through ACME, with expiry, next attempt and last error",
    .params = certificate_list_params,
    .rows = certificate_list_rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = certificate_list_run,
    .route = "GET /v1/domains/{domain}/certificates, GET /v1/certificates",
    .role = ROLE_DOMAIN,
};
