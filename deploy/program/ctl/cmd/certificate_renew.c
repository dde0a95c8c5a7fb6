#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_setting.h"
#include "frontend/acme/acme_plan.h"
#include "proto/rpc/level.h"

/* user: the one name that is meant, or NULL for all that the setting has. */
static enum err make_due(struct ctl *c, Pb__OpSettingSet *op, void *user)
{
    const char *only = user;
    const Pb__AcmeNames *names = acme_names_of(op->setting);
    enum err e = ERR_NOTFOUND;
    for (size_t i = 0; names != NULL && i < names->n_names; i++) {
        Pb__AcmeName *n = names->names[i];
        if (only == NULL || strcmp(n->name, only) == 0) {
            ctl_audit(c, n->name, arena_printf(&c->arena, "failures=%u", n->failures), "failures=0 next_try=now");
            n->next_try_s = 0;
            n->failures = 0;
            e = OK;
        }
    }
    return e;
}

/* ERR_NOTFOUND: orders do not pause. */
static enum err end_pause(struct ctl *c, Pb__OpSettingSet *op, void *user)
{
    Pb__AcmeAccount *account = op->setting->acme_account;
    (void)user;
    if (account == NULL || account->failures == 0) {
        return ERR_NOTFOUND;
    }
    ctl_audit(c, "ACME account", arena_printf(&c->arena, "failures=%u", account->failures), "failures=0");
    account->paused_until_s = 0;
    account->failures = 0;
    return OK;
}

/* A host name, else a domain with all its names, else a name in a domain. */
static enum err name_renew(struct ctl *c, const char *ascii)
{
    const char *dot = strchr(ascii, '.');
    enum err e = ctl_setting_change(c, PB__SETTING_KIND__SETTING_ACME_HOST, ascii, make_due, NULL);
    if (e == ERR_NOTFOUND) {
        e = ctl_setting_change(c, PB__SETTING_KIND__SETTING_ACME_DOMAIN, ascii, make_due, NULL);
    }
    if (e == ERR_NOTFOUND && dot != NULL && dot[1] != '\0') {
        e = ctl_setting_change(c, PB__SETTING_KIND__SETTING_ACME_DOMAIN, dot + 1, make_due, (void *)(uintptr_t)ascii);
    }
    return e;
}

static enum err renew(struct ctl *c, const char *name)
{
    const Pb__ReadMapResult *map;
    const char *ascii;
    TRY(ctl_map(c, &map));
    if (map->level < LEVEL_ACME) {
        return ERR_UNSUPPORTED;
    }
    TRY(ctl_domain_new(c, name, &ascii));
    TRY(name_renew(c, ascii));
    enum err e = ctl_setting_change(c, PB__SETTING_KIND__SETTING_ACME_ACCOUNT, "*", end_pause, NULL);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

static int certificate_renew_run(struct ctl *c, int argc, char **argv)
{
    if (argc != 1 || argv[0][0] == '\0') {
        return CTL_USAGE;
    }
    enum err e = renew(c, argv[0]);
    if (e == ERR_NOTFOUND) {
        return ctl_missing("certificate renew", argv[0], e,
                           "ACME looks after no such name (see `pillarbox ctl certificate list`)");
    }
    if (e != OK) {
        return ctl_setting_fail("certificate renew", argv[0], e);
    }
    return 0;
}

CTL_CMD(certificate_renew) = {
    .name = "certificate renew",
    .args = "NAME",
    .help = "have ACME try a name, or all names of a domain, now; ends the pause after failures",
    .run = certificate_renew_run,
};
