#include "deploy/program/verbs/domains/add.h"
#include "deploy/program/verbs/tenants/owner.h"

static const struct verb_param params[] = {
    {"domain", PARAM_NEW_DOMAIN, PARAM_SUBJECT, "its name, in either spelling"},
    {"no_dkim", PARAM_FLAG, PARAM_OPTION, "make no keys"},
    {"pending", PARAM_FLAG, PARAM_OPTION, "other customers' mail follows its MX records until DNS proves it"},
    {NULL},
};

static enum err pending_add(struct verb *v, const char *domain)
{
    struct verb_transfer t;
    TRY(verb_transfer_open(v, domain, &t));
    TRY(verb_transfer_plan_pending(v, &t));
    TRY(verb_transfer_run(v, &t));
    if (!t.pending) {
        verb_warn_on(v, t.domain, "it is hosted already, and does not become pending");
    }
    if (t.exists || verb_given(v, "no_dkim")) {
        return OK;
    }
    return verb_domain_first_keys(v, t.domain);
}

static enum err domain_add_run(struct verb *v)
{
    if (verb_given(v, "pending")) {
        return pending_add(v, verb_text(v, "domain"));
    }
    return verb_domain_add(v, verb_text(v, "domain"), !verb_given(v, "no_dkim"));
}

VERB(domain_add) = {
    .name = "domain add",
    .help = "accept mail for a domain, and make its DKIM keys; `domain dns` then prints what to publish",
    .params = params,
    .run = domain_add_run,
};
