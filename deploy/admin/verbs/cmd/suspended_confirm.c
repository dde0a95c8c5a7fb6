#include "deploy/admin/verbs/suspended/suspended.h"

static const struct verb_param suspended_confirm_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    VERB_SUSPENDED_ID_PARAM,
    {NULL},
};

VERB(suspended_confirm) = {
    .name = "suspended confirm",
    .group = GROUP_USERS,
    .help = "put a user's suspended forward, script or share back in effect",
    .params = suspended_confirm_params,
    .missing = VERB_NO_SUSPENDED_ITEM,
    .run = verb_suspended_confirm,
    .route = "POST /v1/users/{address}/suspended/{id}/confirm",
    .role = ROLE_USER,
};
