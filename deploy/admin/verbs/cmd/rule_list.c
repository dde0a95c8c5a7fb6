#include "deploy/admin/verbs/sieve/rules.h"
#include "proto/base/scope.h"

static const struct verb_param rule_list_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {NULL},
};

static enum err rule_list_run(struct verb *v)
{
    struct verb_rules r;
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    TRY(verb_rules_open(v, &s));
    TRY(verb_rules_read(&s, &r));
    return verb_rules_give(&s, &r);
}

VERB(rule_list) = {
    .name = "rule list",
    .group = GROUP_USERS,
    .help = "list a user's rules for incoming mail, and show whether they are active",
    .params = rule_list_params,
    .fields = verb_rules_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = rule_list_run,
    .route = "GET /v1/users/{address}/rules",
    .role = ROLE_USER,
};
