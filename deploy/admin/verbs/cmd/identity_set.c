#include "deploy/admin/verbs/users/identity.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param identity_set_params[] = {
    {"address", PARAM_ADDRESS, PARAM_SUBJECT, "Address of the user whose granted sender addresses are to be replaced.",
     .label = "USER"},
    {"grant", PARAM_ADDRESS, PARAM_POSITION | PARAM_REPEATED | PARAM_CATCH_ALL | PARAM_NULLABLE | PARAM_OWNED,
     "Sender address to grant to the user, or @DOMAIN for any address in that domain.", .label = "ADDRESS|@DOMAIN",
     .member = "grants"},
    {NULL},
};

static enum err identity_set_run(struct verb *v)
{
    return verb_identity_replace(v, verb_text(v, "address"), "grant");
}

VERB(identity_set) = {
    .name = "identity set",
    .group = GROUP_SENDING,
    .help = "replace the sender addresses that are granted to a user; if no address is given, revoke all grants",
    .params = identity_set_params,
    .fields = verb_identity_fields,
    .missing = VERB_NO_USER,
    .errors = {VERB_SETTING_TOO_LARGE},
    .run = identity_set_run,
    .route = "PUT|DELETE /v1/users/{address}/identities",
    .role = ROLE_DOMAIN,
};
