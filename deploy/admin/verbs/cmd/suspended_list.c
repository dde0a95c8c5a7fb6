#include "deploy/admin/verbs/suspended/suspended.h"

static const struct verb_param suspended_list_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {NULL},
};

VERB(suspended_list) = {
    .name = "suspended list",
    .group = GROUP_USERS,
    .help = "list a user's forwards, scripts and shares that wait for a confirmation",
    .params = suspended_list_params,
    .rows = verb_suspended_cells,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = verb_suspended_list,
    .route = "GET /v1/users/{address}/suspended",
    .role = ROLE_USER,
};
