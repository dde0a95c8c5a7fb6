#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/sending/route.h"
#include "deploy/program/verbs/directory/setting.h"

static void smarthosts_print(struct verb *v, const void *of)
{
    const Pb__Route *r = of;
    for (size_t i = 0; i < r->n_smarthosts; i++) {
        const Pb__Smarthost *s = r->smarthosts[i];
        CTL_ROW(v, {CTL_TEXT("server", verb_route_server(v, s))}, {CTL_TEXT("tls", s->tls)},
                {CTL_TEXT("user", s->user)});
    }
}

static enum err list_route(struct verb *v, const Pb__Setting *setting, void *user)
{
    const Pb__Route *r = setting->route;
    (void)user;
    if (ctl_out_form(v) != CTL_JSON) {
        CTL_ROW(v, {CTL_TEXT("name", setting->name)}, {CTL_TEXT("options", verb_route_options(v, r)), .before = " "});
        return OK;
    }
    CTL_ROW(v, {CTL_TEXT("name", setting->name)}, {CTL_TEXTS("from", r->from, r->n_from)},
            {CTL_TEXTS("to", r->to, r->n_to)}, {CTL_TEXTS("site", r->site, r->n_site)},
            {CTL_ROWS("smarthosts", smarthosts_print, r)}, {CTL_TEXTS("sources", r->sources, r->n_sources)},
            {CTL_TEXT("helo", r->helo)}, {CTL_BOOL("direct", r->direct)},
            {CTL_NUMBER("connections", r->connections_max)}, {CTL_NUMBER("messages_minute", r->messages_minute)},
            {CTL_TEXT("dkim", r->dkim), .optional = true});
    return OK;
}

static int route_list_run(struct verb *v, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    ctl_out_list(v, NULL);
    enum err e = verb_setting_list(v, PB__SETTING_KIND__SETTING_ROUTE, list_route, NULL);
    if (e != OK) {
        return old_setting_fail("route", "list", e);
    }
    ctl_out_end(v);
    return 0;
}

VERB(route_list) = {
    .name = "route list",
    .old_args = "[--json]",
    .help = "list the routes in the order in which they are looked at, without passwords",
    .old_run = route_list_run,
};
