#include "deploy/admin/verbs/users/restrictions.h"
#include "deploy/admin/verbs/verb.h"

static enum err access_list_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    (void)user;
    return verb_access_rule_rows(v, setting);
}

static enum err access_list_run(struct verb *v)
{
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_ACCESS, access_list_visit, NULL);
}

VERB(access_list) = {
    .name = "access list",
    .group = GROUP_USERS,
    .help = "list the restrictions that were set with `access set`",
    .rows = verb_access_rule_cells,
    .forms = FORMS_ALL,
    .run = access_list_run,
    .route = "GET /v1/access",
    .role = ROLE_PROVIDER,
};
