#include "deploy/admin/verbs/expunge/autoexpunge.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param autoexpunge_show_params[] = {
    VERB_AUTOEXPUNGE_OWNER_PARAMS,
    {NULL},
};

static enum err autoexpunge_show_run(struct verb *v)
{
    struct verb_setting_owner owner;
    TRY(verb_autoexpunge_owner(v, &owner));
    return verb_autoexpunge_give(v, &owner);
}

VERB(autoexpunge_show) = {
    .name = "autoexpunge show",
    .group = GROUP_RUNNING,
    .help = "show the autoexpunge rules that apply to a user or a domain, and when a user's mail is next removed",
    .usage = VERB_AUTOEXPUNGE_USAGE " [--json]",
    .params = autoexpunge_show_params,
    .fields = verb_autoexpunge_fields,
    .forms = FORMS_ALL,
    .run = autoexpunge_show_run,
    .route = VERB_AUTOEXPUNGE_ROUTES("GET"),
    .role = ROLE_USER,
};
