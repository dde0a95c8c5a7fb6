#include "deploy/admin/verbs/expunge/autoexpunge.h"
#include "deploy/admin/verbs/verb.h"

static enum err autoexpunge_list_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    (void)user;
    verb_autoexpunge_rule_rows(v, setting);
    return OK;
}

static enum err autoexpunge_list_run(struct verb *v)
{
    return verb_setting_list(v, VERB_AUTOEXPUNGE_KIND, autoexpunge_list_visit, NULL);
}

VERB(autoexpunge_list) = {
    .name = "autoexpunge list",
    .group = GROUP_RUNNING,
    .help = "list all autoexpunge rules",
    .rows = verb_autoexpunge_rule_cells,
    .forms = FORMS_ALL,
    .run = autoexpunge_list_run,
    .route = "GET /v1/autoexpunge/rules",
    .role = ROLE_PROVIDER,
};
