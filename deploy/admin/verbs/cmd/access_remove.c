#include "deploy/admin/verbs/users/restrictions.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param access_remove_params[] = {
    VERB_ACCESS_SUBJECT_PARAM,
    VERB_ACCESS_CUSTOMER_PARAM,
    VERB_ACCESS_FORCE_PARAM,
    {NULL},
};

static enum err access_remove_run(struct verb *v)
{
    const struct verb_access_edit edit = {.sets_protocols = true,
                                          .sets_networks = true,
                                          .values = PB__ACCESS_RULE__INIT,
                                          .force = verb_given(v, "force")};
    struct verb_setting_owner owner;
    TRY(verb_setting_owner(v, &owner));
    return verb_access_change(v, &owner, &edit);
}

VERB(access_remove) = {
    .name = "access remove",
    .group = GROUP_USERS,
    .help = "remove the restrictions of `access set`; a user then has the default of the domain again",
    .params = access_remove_params,
    .run = access_remove_run,
    .route = "DELETE /v1/users/{address}/access, DELETE /v1/domains/{domain}/access",
    .role = ROLE_DOMAIN,
};
