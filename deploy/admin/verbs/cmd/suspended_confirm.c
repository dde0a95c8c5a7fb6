#include "deploy/admin/verbs/suspended/suspended.h"
#include "deploy/admin/verbs/tokens/bearer.h"

static const struct verb_param suspended_confirm_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    VERB_SUSPENDED_ID_PARAM,
    {NULL},
};

static enum err suspended_confirm_run(struct verb *v)
{
    TRY(verb_diversion_guard(v, "address"));
    return verb_suspended_confirm(v);
}

VERB(suspended_confirm) = {
    .name = "suspended confirm",
    .group = GROUP_USERS,
    .help = "put a user's suspended forward, script or share back in effect",
    .params = suspended_confirm_params,
    .missing = VERB_NO_SUSPENDED_ITEM,
    .run = suspended_confirm_run,
    .route = "POST /v1/users/{address}/suspended/{id}/confirm",
    .role = ROLE_USER,
};
