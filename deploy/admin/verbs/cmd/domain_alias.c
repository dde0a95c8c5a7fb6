#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/domains/alias_domain.h"

/* A domain that no mail can reach may cease to be an alias domain, but may not become one. */
static enum err alias_domain_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_number)
{
    const struct verb_param as = {p->name, verb_given(v, "off") ? PARAM_DOMAIN : PARAM_NEW_DOMAIN};
    return verb_type_check(v, &as, text, out_number);
}

static const struct verb_param domain_alias_params[] = {
    {"domain", PARAM_DOMAIN, PARAM_SUBJECT, "Name of the alias domain.", .check = alias_domain_check},
    {"other_domain", PARAM_DOMAIN, PARAM_ARG, "Domain that receives the alias domain's mail.", .excludes = "off"},
    {"off", PARAM_FLAG, PARAM_OPTION, "Stop treating the domain as an alias of another domain."},
    {NULL},
};

static enum err hosted_find(struct verb *v, const char *param, const char **out)
{
    const char *domain = verb_text(v, param);
    return verb_missing(
        v, verb_domain_find(v, domain, out), domain,
        PHRASE("domain_not_ours", "the domain is not hosted here yet (see `pillarbox ctl domain add`)"));
}

static enum err domain_alias_run(struct verb *v)
{
    const char *domain;
    const char *target = NULL;
    TRY(hosted_find(v, "domain", &domain));
    if (verb_given(v, "other_domain")) {
        TRY(hosted_find(v, "other_domain", &target));
    }
    return verb_alias_domain_set(v, domain, target);
}

VERB(domain_alias) = {
    .name = "domain alias",
    .group = GROUP_RECEIVING,
    .help = "deliver mail for unknown addresses in a domain to the same local parts in another domain",
    .params = domain_alias_params,
    .run = domain_alias_run,
};
