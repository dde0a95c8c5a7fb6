#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/sending/route.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param route_remove_params[] = {
    {"name", PARAM_WORD, PARAM_SUBJECT, "Name of the route to remove."},
    {NULL},
};

static enum err mark_removed(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    (void)user;
    verb_audit(v, op->setting->name, verb_route_options(v, op->setting->route), "");
    op->remove = true;
    return OK;
}

static enum err route_remove_run(struct verb *v)
{
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_ROUTE, verb_text(v, "name"), mark_removed, NULL);
}

VERB(route_remove) = {
    .name = "route remove",
    .group = GROUP_SENDING,
    .help = "remove a route; queued mail uses the remaining routes from its next delivery attempt",
    .params = route_remove_params,
    .missing = PHRASE("no_route", "there is no such route (see `pillarbox ctl route list`)"),
    .run = route_remove_run,
    .route = "DELETE /v1/routes/{name}",
};
