#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/sending/route.h"
#include "deploy/program/verbs/directory/setting.h"

static enum err mark_removed(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    (void)user;
    verb_audit(v, op->setting->name, verb_route_options(v, op->setting->route), "");
    op->remove = true;
    return OK;
}

static int route_remove_run(struct verb *v, int argc, char **argv)
{
    if (argc != 1 || argv[0][0] == '\0') {
        return CTL_USAGE;
    }
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_ROUTE, argv[0], mark_removed, NULL);
    if (e == ERR_NOTFOUND) {
        return old_missing("route remove", argv[0], e, "there is no such route (see `pillarbox ctl route list`)");
    }
    if (e != OK) {
        return old_setting_fail("route remove", argv[0], e);
    }
    return 0;
}

VERB(route_remove) = {
    .name = "route remove",
    .old_args = "NAME",
    .help = "remove a route; queued mail follows the other routes from its next attempt on",
    .old_run = route_remove_run,
};
