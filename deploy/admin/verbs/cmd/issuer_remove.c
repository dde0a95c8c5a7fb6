#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/domains/external_login.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/backend/settings.h"
#include "proto/base/scope.h"

static const struct verb_param issuer_remove_params[] = {
    {"name", PARAM_WORD, PARAM_SUBJECT, "Name of the OAuth issuer to remove."},
    {NULL},
};

struct issuer_removal {
    const struct verb_issuer_domains *all;
    const char *name; /* as it is stored */
};

static enum err issuer_mark_removed(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct issuer_removal *r = user;
    struct verb_set domains;
    if (op->setting->issuer == NULL) {
        return ERR_NOTFOUND;
    }
    TRY(verb_issuer_domains_of(v, r->all, op->setting, &domains));
    verb_audit(v, op->setting->name, verb_issuer_options(v, op->setting->issuer, &domains), "");
    r->name = op->setting->name;
    op->remove = true;
    return OK;
}

static enum err issuer_remove_run(struct verb *v)
{
    SCOPED(verb_issuer_domains_fini) struct verb_issuer_domains all = {.first = NULL};
    struct issuer_removal removal = {.all = &all};
    TRY(verb_issuer_domains_read(v, &all));
    TRY(verb_setting_change(v, PB__SETTING_KIND__SETTING_ISSUER, verb_text(v, "name"), issuer_mark_removed, &removal));
    TRY(verb_issuer_domains_drop(v, &all, removal.name, &(struct verb_set){.n = 0}));
    backend_pause(SETTINGS_KEEP_MS);
    return OK;
}

VERB(issuer_remove) = {
    .name = "issuer remove",
    .group = GROUP_USERS,
    .help = "remove an OAuth issuer; its tokens are no longer accepted for logins, but existing sessions continue",
    .params = issuer_remove_params,
    .missing = PHRASE("no_issuer", "there is no such issuer (see `pillarbox ctl issuer list`)"),
    .run = issuer_remove_run,
    .route = "DELETE /v1/issuers/{name}",
};
