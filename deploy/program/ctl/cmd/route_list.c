#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_route.h"
#include "deploy/program/ctl/ctl_setting.h"

static void smarthosts_print(struct ctl *c, const void *of)
{
    const Pb__Route *r = of;
    for (size_t i = 0; i < r->n_smarthosts; i++) {
        const Pb__Smarthost *s = r->smarthosts[i];
        CTL_ROW(c, {CTL_TEXT("server", ctl_route_server(c, s))}, {CTL_TEXT("tls", s->tls)},
                {CTL_TEXT("user", s->user)});
    }
}

static enum err list_route(struct ctl *c, const Pb__Setting *setting, void *user)
{
    const Pb__Route *r = setting->route;
    (void)user;
    if (ctl_out_form(c) != CTL_JSON) {
        CTL_ROW(c, {CTL_TEXT("name", setting->name)}, {CTL_TEXT("options", ctl_route_options(c, r)), .before = " "});
        return OK;
    }
    CTL_ROW(c, {CTL_TEXT("name", setting->name)}, {CTL_TEXTS("from", r->from, r->n_from)},
            {CTL_TEXTS("to", r->to, r->n_to)}, {CTL_TEXTS("site", r->site, r->n_site)},
            {CTL_ROWS("smarthosts", smarthosts_print, r)}, {CTL_TEXTS("sources", r->sources, r->n_sources)},
            {CTL_TEXT("helo", r->helo)}, {CTL_BOOL("direct", r->direct)},
            {CTL_NUMBER("connections", r->connections_max)}, {CTL_NUMBER("messages_minute", r->messages_minute)},
            {CTL_TEXT("dkim", r->dkim), .optional = true});
    return OK;
}

static int route_list_run(struct ctl *c, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    ctl_out_list(c, NULL);
    enum err e = ctl_setting_list(c, PB__SETTING_KIND__SETTING_ROUTE, list_route, NULL);
    if (e != OK) {
        return ctl_setting_fail("route", "list", e);
    }
    ctl_out_end(c);
    return 0;
}

CTL_CMD(route_list) = {
    .name = "route list",
    .args = "[--json]",
    .help = "list the routes in the order in which they are looked at, without passwords",
    .run = route_list_run,
};
