#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_public.h"
#include "deploy/program/ctl/ctl_setting.h"
#include "deploy/program/zone/zone_public.h"

#define VERB "public remove"

static enum err profile_remove(struct ctl *c, Pb__OpSettingSet *op, void *user)
{
    (void)user;
    if (op->setting->version == 0) {
        return ERR_NOTFOUND;
    }
    op->remove = true;
    ctl_audit(c, op->setting->name, ctl_public_state(c, op->setting), "");
    return OK;
}

static int public_remove_run(struct ctl *c, int argc, char **argv)
{
    if (argc != 1 || (strcmp(argv[0], PUBLIC_BY_OPERATOR) != 0 && strcmp(argv[0], PUBLIC_BY_FRONTENDS) != 0)) {
        return CTL_USAGE;
    }
    enum err e = ctl_setting_change(c, PB__SETTING_KIND__SETTING_PUBLIC, argv[0], profile_remove, NULL);
    if (e != OK) {
        return ctl_setting_fail(VERB, argv[0], e);
    }
    return 0;
}

CTL_CMD(public_remove) = {
    .name = VERB,
    .args = "operator|frontends",
    .help = "forget what `public set` has set, or what frontends have written from their keys public.*",
    .run = public_remove_run,
};
