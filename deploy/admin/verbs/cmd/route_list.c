#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/sending/route.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_cell smarthost_cells[] = {
    {"server", CELL_TEXT, "as `smarthost` of a new route takes it"},
    {"tls", CELL_TEXT, "verify, require, may or off"},
    {"user", CELL_TEXT, "the login; empty without one"},
    {NULL},
};

static const struct verb_cell route_list_rows[] = {
    {"name", CELL_TEXT, "the route's name"},
    {"options", CELL_TEXT, "the other cells, as options of `route add`", .only = FORMS_TEXT, .before = " "},
    {"from", CELL_TEXTS, "the senders that it is for", .only = FORM_JSON},
    {"to", CELL_TEXTS, "the recipients' domains", .only = FORM_JSON},
    {"site", CELL_TEXTS, "the MX hosts", .only = FORM_JSON},
    {"smarthosts", CELL_LIST, "where the mail goes", smarthost_cells, .only = FORM_JSON},
    {"sources", CELL_TEXTS, "the IP addresses that it leaves from", .only = FORM_JSON},
    {"helo", CELL_TEXT, "the name in EHLO", .only = FORM_JSON},
    {"direct", CELL_BOOL, "whether it goes to the MX hosts", .only = FORM_JSON},
    {"connections", CELL_NUMBER, "the concurrency limit; 0: not set", .only = FORM_JSON},
    {"messages_minute", CELL_NUMBER, "the rate limit; 0: not set", .only = FORM_JSON},
    {"dkim", CELL_TEXT, "both, rsa or none", .only = FORM_JSON, .optional = true},
    {NULL},
};

static void smarthost_rows(struct verb *v, const void *of)
{
    const Pb__Route *r = of;
    for (size_t i = 0; i < r->n_smarthosts; i++) {
        const Pb__Smarthost *s = r->smarthosts[i];
        VERB_ROW(v, {"server", .text = verb_route_server(v, s)}, {"tls", .text = s->tls}, {"user", .text = s->user});
    }
}

static enum err route_row(struct verb *v, const Pb__Setting *setting, void *user)
{
    const Pb__Route *r = setting->route;
    (void)user;
    VERB_ROW(v, {"name", .text = setting->name}, {"options", .text = verb_route_options(v, r)},
             {"from", .texts = r->from, .n = r->n_from}, {"to", .texts = r->to, .n = r->n_to},
             {"site", .texts = r->site, .n = r->n_site}, {"smarthosts", .rows = smarthost_rows, .of = r},
             {"sources", .texts = r->sources, .n = r->n_sources}, {"helo", .text = r->helo},
             {"direct", .flag = r->direct}, {"connections", .number = r->connections_max},
             {"messages_minute", .number = r->messages_minute}, {"dkim", .text = r->dkim});
    return OK;
}

static enum err route_list_run(struct verb *v)
{
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_ROUTE, route_row, NULL);
}

VERB(route_list) = {
    .name = "route list",
    .group = GROUP_SENDING,
    .help = "list the routes in the order in which they are looked at, without passwords",
    .rows = route_list_rows,
    .forms = FORMS_ALL,
    .run = route_list_run,
    .route = "GET /v1/routes",
};
