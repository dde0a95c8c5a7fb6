#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_level.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_setting.h"
#include "proto/rpc/level.h"

#define VERB "domain dmarc"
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

static enum err policy_edit(struct ctl *c, Pb__OpSettingSet *op, void *user)
{
    const char *old = name_of(op->setting);
    op->setting->incoming = user;
    ctl_audit(c, op->setting->name, old, name_of(op->setting));
    return OK;
}

static enum err policy_set(struct ctl *c, const char *domain, Pb__Incoming *value)
{
    TRY(ctl_level_await(c, LEVEL_INCOMING));
    return ctl_setting_change(c, PB__SETTING_KIND__SETTING_INCOMING, domain, policy_edit, value);
}

static enum err policy_show(struct ctl *c, const char *domain)
{
    Pb__Setting *setting = NULL;
    TRY(ctl_setting_get(c, PB__SETTING_KIND__SETTING_INCOMING, domain, &setting));
    ctl_out_object(c);
    CTL_FIELDS(c, {CTL_TEXT("domain", domain)}, {CTL_TEXT("dmarc", name_of(setting))});
    ctl_out_end(c);
    return OK;
}

static int domain_dmarc_run(struct ctl *c, int argc, char **argv)
{
    Pb__Incoming value = PB__INCOMING__INIT;
    const char *domain = NULL;
    if (argc < 1 || argc > 2 || (argc == 2 && !policy_parse(argv[1], &value))) {
        return CTL_USAGE;
    }
    enum err e = ctl_domain_find(c, argv[0], &domain);
    if (e != OK) {
        return ctl_missing(VERB, argv[0], e, CTL_NO_SUCH_DOMAIN);
    }
    if (argc == 2) {
        e = policy_set(c, domain, &value);
    }
    if (e == OK) {
        e = policy_show(c, domain);
    }
    if (e != OK) {
        return ctl_setting_fail(VERB, argv[0], e);
    }
    return 0;
}

CTL_CMD(domain_dmarc) = {
    .name = VERB,
    .args = "DOMAIN [mark|quarantine|reject] [--json]",
    .help = "show or set the most that is done with mail for a domain that fails DMARC",
    .run = domain_dmarc_run,
};
