#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/identity.h"

static const struct verb_param identity_show_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user whose granted sender addresses are to be shown.",
     .label = "USER"},
    {NULL},
};

static enum err identity_show_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    TRY(verb_user_find(v, verb_text(v, "address"), &user));
    return verb_identity_give(v, user->name);
}

VERB(identity_show) = {
    .name = "identity show",
    .group = GROUP_SENDING,
    .help = "show the sender addresses that are granted to a user",
    .params = identity_show_params,
    .fields = verb_identity_fields,
    .forms = FORMS_ALL,
    .run = identity_show_run,
    .route = "GET /v1/users/{address}/identities",
    .role = ROLE_USER,
};
