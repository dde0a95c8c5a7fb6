#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_route.h"
#include "deploy/program/ctl/ctl_setting.h"

static enum err mark_removed(struct ctl *c, Pb__OpSettingSet *op, void *user)
{
    (void)user;
    ctl_audit(c, op->setting->name, ctl_route_options(c, op->setting->route), "");
    op->remove = true;
    return OK;
}

static int route_remove_run(struct ctl *c, int argc, char **argv)
{
    if (argc != 1 || argv[0][0] == '\0') {
        return CTL_USAGE;
    }
    enum err e = ctl_setting_change(c, PB__SETTING_KIND__SETTING_ROUTE, argv[0], mark_removed, NULL);
    if (e == ERR_NOTFOUND) {
        return ctl_missing("route remove", argv[0], e, "there is no such route (see `pillarbox ctl route list`)");
    }
    if (e != OK) {
        return ctl_setting_fail("route remove", argv[0], e);
    }
    return 0;
}

CTL_CMD(route_remove) = {
    .name = "route remove",
    .args = "NAME",
    .help = "remove a route; queued mail follows the other routes from its next attempt on",
    .run = route_remove_run,
};
