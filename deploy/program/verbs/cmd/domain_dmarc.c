#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/directory/setting.h"
#include "deploy/program/verbs/verb.h"

#define POLICIES 3

/* The choices stand in the order of Pb__Incoming__Policy. */
static const struct verb_param params[] = {
    {"domain", PARAM_OUR_DOMAIN, PARAM_SUBJECT, "the domain"},
    {"policy", PARAM_CHOICE, PARAM_POSITION, "sets it", .choices = "mark|quarantine|reject"},
    {NULL},
};

static const struct verb_cell fields[] = {
    {"domain", CELL_TEXT, "its name, as it is stored"},
    {"dmarc", CELL_TEXT, "mark, quarantine or reject"},
    {NULL},
};

static const char *const names[POLICIES] = {
    [PB__INCOMING__POLICY__MARK] = "mark",
    [PB__INCOMING__POLICY__QUARANTINE] = "quarantine",
    [PB__INCOMING__POLICY__REJECT] = "reject",
};

static const char *name_of(const Pb__Setting *setting)
{
    if (setting == NULL || setting->incoming == NULL || (unsigned)setting->incoming->dmarc >= POLICIES) {
        return names[PB__INCOMING__POLICY__MARK];
    }
    return names[setting->incoming->dmarc];
}

static enum err policy_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const char *old = name_of(op->setting);
    op->setting->incoming = user;
    verb_audit(v, op->setting->name, old, name_of(op->setting));
    return OK;
}

static enum err domain_dmarc_run(struct verb *v)
{
    Pb__Incoming value = PB__INCOMING__INIT;
    Pb__Setting *setting;
    const char *domain;
    TRY(verb_domain_find(v, verb_text(v, "domain"), &domain));
    if (verb_given(v, "policy")) {
        value.dmarc = (Pb__Incoming__Policy)verb_number(v, "policy");
        TRY(verb_setting_change(v, PB__SETTING_KIND__SETTING_INCOMING, domain, policy_edit, &value));
    }
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_INCOMING, domain, &setting));
    VERB_FIELDS(v, {"domain", .text = domain}, {"dmarc", .text = name_of(setting)});
    return OK;
}

VERB(domain_dmarc) = {
    .name = "domain dmarc",
    .help = "show or set the most that is done with mail for a domain that fails DMARC",
    .params = params,
    .fields = fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = domain_dmarc_run,
};
