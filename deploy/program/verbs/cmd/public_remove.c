#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/domains/public.h"
#include "deploy/program/verbs/directory/setting.h"
#include "deploy/program/zone/zone_public.h"

#define WHAT "public remove"

static enum err profile_remove(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    (void)user;
    if (op->setting->version == 0) {
        return ERR_NOTFOUND;
    }
    op->remove = true;
    verb_audit(v, op->setting->name, verb_public_state(v, op->setting), "");
    return OK;
}

static int public_remove_run(struct verb *v, int argc, char **argv)
{
    if (argc != 1 || (strcmp(argv[0], PUBLIC_BY_OPERATOR) != 0 && strcmp(argv[0], PUBLIC_BY_FRONTENDS) != 0)) {
        return CTL_USAGE;
    }
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_PUBLIC, argv[0], profile_remove, NULL);
    if (e != OK) {
        return old_setting_fail(WHAT, argv[0], e);
    }
    return 0;
}

VERB(public_remove) = {
    .name = WHAT,
    .old_args = "operator|frontends",
    .help = "forget what `public set` has set, or what frontends have written from their keys public.*",
    .old_run = public_remove_run,
};
