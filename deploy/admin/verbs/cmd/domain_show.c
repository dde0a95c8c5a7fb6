#include "deploy/admin/verbs/domains/state.h"

static const struct verb_param domain_show_params[] = {
    {"domain", PARAM_OUR_DOMAIN, PARAM_SUBJECT, "Name of the domain."},
    {NULL},
};

static enum err domain_show_run(struct verb *v)
{
    struct verb_domain_state s;
    TRY(verb_domain_state_read(v, verb_text(v, "domain"), &s));
    return verb_domain_give(v, &s);
}

VERB(domain_show) = {
    .name = "domain show",
    .group = GROUP_USERS,
    .help = "show a domain's owner and main settings",
    .params = domain_show_params,
    .fields = verb_domain_cells,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = domain_show_run,
    .route = "GET /v1/domains/{domain}",
    .role = ROLE_DOMAIN,
};
