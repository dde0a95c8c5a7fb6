#include "deploy/admin/verbs/suspended/suspended.h"

static const struct verb_param suspended_discard_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    VERB_SUSPENDED_ID_PARAM,
    {NULL},
};

VERB(suspended_discard) = {
    .name = "suspended discard",
    .group = GROUP_USERS,
    .help = "discard a user's suspended forward, script or share; a script stays stored, but does not run",
    .params = suspended_discard_params,
    .missing = VERB_NO_SUSPENDED_ITEM,
    .run = verb_suspended_discard,
    .route = "DELETE /v1/users/{address}/suspended/{id}",
    .role = ROLE_USER,
};
