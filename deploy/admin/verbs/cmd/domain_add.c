#include "deploy/admin/verbs/domains/add.h"
#include "deploy/admin/verbs/tenants/add_pending.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param domain_add_params[] = {
    {"domain", PARAM_NEW_DOMAIN, PARAM_SUBJECT, "Name of the domain, in Unicode or Punycode."},
    {"no_dkim", PARAM_FLAG, PARAM_OPTION, "Do not generate DKIM keys for the domain."},
    {"pending", PARAM_FLAG, PARAM_OPTION,
     "Add the domain in the state `pending`. Until a DNS record proves who owns the domain, other customers' mail to "
     "it is routed by its MX records instead of being delivered locally."},
    {NULL},
};

static enum err domain_add_run(struct verb *v)
{
    if (verb_given(v, "pending")) {
        return verb_domain_add_pending(v, verb_text(v, "domain"), !verb_given(v, "no_dkim"));
    }
    return verb_domain_add(v, verb_text(v, "domain"), !verb_given(v, "no_dkim"));
}

VERB(domain_add) = {
    .name = "domain add",
    .group = GROUP_USERS,
    .help = "accept mail for a domain, and generate its DKIM keys; `domain dns` then prints the DNS records to publish",
    .params = domain_add_params,
    .run = domain_add_run,
};
