#include "deploy/admin/verbs/domains/dkim.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/clock.h"

static const struct verb_param dkim_list_params[] = {
    {"domain", PARAM_DOMAIN, PARAM_OPTIONAL_SUBJECT, "List only the DKIM keys of this domain."},
    {NULL},
};

static enum err setting_rows(struct verb *v, const Pb__Setting *setting, void *user)
{
    (void)user;
    verb_dkim_key_rows(v, setting->name, setting->dkim, clock_wall_s(clock_system()));
    return OK;
}

static enum err dkim_list_run(struct verb *v)
{
    struct verb_dkim d;
    if (!verb_given(v, "domain") && verb_is_scoped(v)) {
        return ERR_PERM;
    }
    if (!verb_given(v, "domain")) {
        return verb_setting_list(v, PB__SETTING_KIND__SETTING_DKIM, setting_rows, NULL);
    }
    TRY(verb_dkim_open(v, verb_text(v, "domain"), &d));
    verb_dkim_key_rows(v, d.stored, &d.ring, d.now_s);
    return OK;
}

VERB(dkim_list) = {
    .name = "dkim list",
    .group = GROUP_START,
    .help = "list DKIM keys with their states",
    .params = dkim_list_params,
    .rows = verb_dkim_key_cells,
    .forms = FORMS_ALL,
    .errors = {VERB_DKIM_ERRORS},
    .run = dkim_list_run,
    .route = "GET /v1/domains/{domain}/dkim",
    .role = ROLE_DOMAIN,
};
