#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/domains/state.h"

static const struct verb_param domain_dmarc_params[] = {
    {"domain", PARAM_OUR_DOMAIN, PARAM_SUBJECT, "Name of the domain."},
    {"policy", PARAM_CHOICE, PARAM_POSITION, "Strictest action to apply to incoming mail that fails DMARC.",
     .choices = VERB_DMARC_CHOICES},
    {NULL},
};

static const struct verb_cell domain_dmarc_fields[] = {
    {"domain", CELL_TEXT, "Name of the domain, in its stored form."},
    {"dmarc", CELL_TEXT, "Strictest action applied to incoming mail that fails DMARC: mark, quarantine or reject."},
    {NULL},
};

static enum err domain_dmarc_run(struct verb *v)
{
    Pb__Incoming__Policy policy;
    const char *domain;
    TRY(verb_domain_find(v, verb_text(v, "domain"), &domain));
    if (verb_given(v, "policy")) {
        TRY(verb_dmarc_set(v, domain, (Pb__Incoming__Policy)verb_number(v, "policy")));
    }
    TRY(verb_dmarc_get(v, domain, &policy));
    VERB_FIELDS(v, {"domain", .text = domain}, {"dmarc", .text = verb_dmarc_name(policy)});
    return OK;
}

VERB(domain_dmarc) = {
    .name = "domain dmarc",
    .group = GROUP_RECEIVING,
    .help = "show or set the strictest action that is applied when incoming mail for a domain fails DMARC",
    .params = domain_dmarc_params,
    .fields = domain_dmarc_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = domain_dmarc_run,
};
