#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/directory/setting.h"

#define WHAT "domain dmarc"
#define POLICIES 3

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

static bool policy_parse(const char *word, Pb__Incoming *out)
{
    for (unsigned i = 0; i < POLICIES; i++) {
        if (strcmp(word, names[i]) == 0) {
            out->dmarc = (Pb__Incoming__Policy)i;
            return true;
        }
    }
    return false;
}

static enum err policy_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const char *old = name_of(op->setting);
    op->setting->incoming = user;
    verb_audit(v, op->setting->name, old, name_of(op->setting));
    return OK;
}

static enum err policy_set(struct verb *v, const char *domain, Pb__Incoming *value)
{
    TRY(verb_require(v, FEATURE_INCOMING));
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_INCOMING, domain, policy_edit, value);
}

static enum err policy_show(struct verb *v, const char *domain)
{
    Pb__Setting *setting = NULL;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_INCOMING, domain, &setting));
    ctl_out_object(v);
    CTL_FIELDS(v, {CTL_TEXT("domain", domain)}, {CTL_TEXT("dmarc", name_of(setting))});
    ctl_out_end(v);
    return OK;
}

static int domain_dmarc_run(struct verb *v, int argc, char **argv)
{
    Pb__Incoming value = PB__INCOMING__INIT;
    const char *domain = NULL;
    if (argc < 1 || argc > 2 || (argc == 2 && !policy_parse(argv[1], &value))) {
        return CTL_USAGE;
    }
    enum err e = verb_domain_find(v, argv[0], &domain);
    if (e != OK) {
        return old_missing(WHAT, argv[0], e, VERB_NO_SUCH_DOMAIN);
    }
    if (argc == 2) {
        e = policy_set(v, domain, &value);
    }
    if (e == OK) {
        e = policy_show(v, domain);
    }
    if (e != OK) {
        return old_setting_fail(WHAT, argv[0], e);
    }
    return 0;
}

VERB(domain_dmarc) = {
    .name = WHAT,
    .old_args = "DOMAIN [mark|quarantine|reject] [--json]",
    .help = "show or set the most that is done with mail for a domain that fails DMARC",
    .old_run = domain_dmarc_run,
};
