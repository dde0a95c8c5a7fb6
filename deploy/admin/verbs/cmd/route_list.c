#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/sending/route.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/mail/queue_kind.h"

static const struct verb_cell smarthost_cells[] = {
    {"server", CELL_TEXT, "Address of the smarthost, in the format of the `smarthost` parameter for adding a route."},
    {"tls", CELL_TEXT, "TLS mode for connections to the smarthost: `verify`, `require`, `may` or `off`."},
    {"user", CELL_TEXT, "Login name used to authenticate at the smarthost. Empty if no authentication is used."},
    {NULL},
};

static const struct verb_cell route_list_rows[] = {
    {"name", CELL_TEXT, "Name of the route."},
    {"options", CELL_TEXT, "Settings of the route, written as options of `route add`.", .only = FORMS_TEXT,
     .before = " "},
    {"from", CELL_TEXTS, "Senders or sender domains that the route matches.", .only = FORM_JSON},
    {"to", CELL_TEXTS, "Recipient domains that the route matches.", .only = FORM_JSON},
    {"site", CELL_TEXTS, "MX hosts that the route matches.", .only = FORM_JSON},
    {"smarthosts", CELL_LIST, "Smarthosts that relay the mail that matches the route.", smarthost_cells,
     .only = FORM_JSON},
    {"sources", CELL_TEXTS, "Local IP addresses that are used to send the mail that matches the route.",
     .only = FORM_JSON},
    {"helo", CELL_TEXT, "Host name announced in the EHLO command.", .only = FORM_JSON},
    {"direct", CELL_BOOL,
     "Whether mail that matches the route is sent directly to the MX hosts of the recipient's domain.",
     .only = FORM_JSON},
    {"connections", CELL_NUMBER,
     "Maximum number of concurrent connections per destination. 0 means that this route does not set the limit.",
     .only = FORM_JSON},
    {"messages_minute", CELL_NUMBER,
     "Maximum number of messages per minute per destination. 0 means that this route does not set the limit.",
     .only = FORM_JSON},
    {"dkim", CELL_TEXT,
     "Which DKIM signatures are added to mail that matches the route: `both` (RSA and Ed25519), `rsa` or `none`.",
     .only = FORM_JSON, .optional = true},
    {"kinds", CELL_TEXTS, "Kinds of mail that the route matches: " QUEUE_KIND_WORDS ". Empty if it matches all kinds.",
     .only = FORM_JSON},
    {"source_helos", CELL_TEXTS,
     "Host name announced in the EHLO command for each entry of `sources`. An empty name means that `helo` applies. "
     "The "
     "list is empty if no address has its own name.",
     .only = FORM_JSON},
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
    const char *kinds[QUEUE_KINDS_MAX];
    const size_t n_kinds = queue_kinds_names(r->kinds, kinds);
    (void)user;
    VERB_ROW(v, {"name", .text = setting->name}, {"options", .text = verb_route_options(v, r)},
             {"from", .texts = r->from, .n = r->n_from}, {"to", .texts = r->to, .n = r->n_to},
             {"site", .texts = r->site, .n = r->n_site}, {"smarthosts", .rows = smarthost_rows, .of = r},
             {"sources", .texts = r->sources, .n = r->n_sources}, {"helo", .text = r->helo},
             {"direct", .flag = r->direct}, {"connections", .number = r->connections_max},
             {"messages_minute", .number = r->messages_minute}, {"dkim", .text = r->dkim},
             {"kinds", .texts = (char *const *)(uintptr_t)kinds, .n = n_kinds},
             {"source_helos", .texts = r->source_helos, .n = r->n_source_helos});
    return OK;
}

static enum err route_list_run(struct verb *v)
{
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_ROUTE, route_row, NULL);
}

VERB(route_list) = {
    .name = "route list",
    .group = GROUP_SENDING,
    .help = "list the routes in the order in which they are evaluated, without passwords",
    .rows = route_list_rows,
    .forms = FORMS_ALL,
    .run = route_list_run,
    .route = "GET /v1/routes",
};
