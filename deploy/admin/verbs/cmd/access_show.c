#include "deploy/admin/verbs/users/restrictions.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param access_show_params[] = {
    VERB_ACCESS_SUBJECT_PARAM,
    {NULL},
};

static enum err access_show_run(struct verb *v)
{
    struct verb_setting_owner owner;
    TRY(verb_setting_owner(v, &owner));
    return verb_access_give(v, &owner);
}

VERB(access_show) = {
    .name = "access show",
    .group = GROUP_USERS,
    .help = "show the protocols and networks that a user, or by default the users of a domain, may log in with",
    .params = access_show_params,
    .fields = verb_access_fields,
    .forms = FORMS_ALL,
    .run = access_show_run,
    .route = "GET /v1/users/{address}/access, GET /v1/domains/{domain}/access",
    .role = ROLE_USER,
};
