#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/sending/route.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/route/route_rule.h"
#include "frontend/route/smarthost.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define ROUTE_ADD_NAME_BYTES_MAX 63

#define WHY_BYTES_MAX 4096

static enum err route_add_limit_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    char option[64];
    if (slice_u64(slice_str(text), out) != OK || *out < p->min || *out > p->max) {
        return verb_fail(v, ERR_INVAL, p->name,
                         CODED("route.bad_number option most", "%s must be a number from 1 to %" PRIu64),
                         verb_option_name(p->name, option), p->max);
    }
    return OK;
}

static const struct verb_param route_add_params[] = {
    {"name", PARAM_TEXT, PARAM_SUBJECT, "Name of the route. Routes are evaluated in the order of their names."},
    {"from", PARAM_TEXT, PARAM_OPTION,
     "Apply the route only to mail from these senders or domains, given as a comma-separated list.", .otherwise = ""},
    {"to", PARAM_TEXT, PARAM_OPTION,
     "Apply the route only to mail for these recipient domains, given as a comma-separated list.", .otherwise = ""},
    {"site", PARAM_TEXT, PARAM_OPTION,
     "Apply the route only to mail for domains that have these MX hosts, given as a comma-separated list.",
     .otherwise = ""},
    {"kind", PARAM_TEXT, PARAM_OPTION,
     "Apply the route only to these kinds of mail, given as a comma-separated list of `own` (submitted by users), "
     "`forwarded`, `notice` (bounces and automatic replies) and `junk` (likely spam).",
     .check = verb_kinds_check},
    {"direct", PARAM_FLAG, PARAM_OPTION,
     "Send mail that matches the route directly to the MX hosts of the recipient's domain."},
    {"smarthost", PARAM_TEXT, PARAM_OPTION,
     "Send mail that matches the route through these smarthosts, given as a comma-separated list.", .otherwise = ""},
    {"tls", PARAM_TEXT, PARAM_OPTION,
     "TLS mode for connections to the smarthosts: `verify`, `require`, `may` or `off`.", .otherwise = "verify"},
    {"user", PARAM_TEXT, PARAM_OPTION, "Login name with which to authenticate at the smarthosts.", .otherwise = ""},
    {"password_file", PARAM_INPUT, PARAM_OPTION, "Password with which to authenticate at the smarthosts.",
     .otherwise = ""},
    {"source", PARAM_TEXT, PARAM_OPTION,
     "Send mail that matches the route from these local IP addresses, given as a comma-separated list. Write "
     "ADDRESS=NAME to give an address its own host name for the EHLO command.",
     .otherwise = ""},
    {"helo", PARAM_TEXT, PARAM_OPTION, "Host name to announce in the EHLO command.", .otherwise = ""},
    {"connections", PARAM_NUMBER, PARAM_OPTION, "Maximum number of concurrent connections per destination.", .min = 1,
     .max = 1000, .check = route_add_limit_check},
    {"messages_minute", PARAM_NUMBER, PARAM_OPTION, "Maximum number of messages per minute per destination.", .min = 1,
     .max = 10000000, .check = route_add_limit_check},
    {"dkim", PARAM_TEXT, PARAM_OPTION,
     "Which DKIM signatures to add to mail that matches the route: `both` (RSA and Ed25519), `rsa` or `none`.",
     .otherwise = ""},
    {"replace", PARAM_FLAG, PARAM_OPTION, "Replace an existing route that has the same name."},
    {NULL},
};

/* --- lists --- */

/* Each checks one item, and appends it as it is stored. ERR_INVAL. */
typedef enum err (*item_fn)(struct slice item, struct arena *arena, struct buf *out);

static enum err pattern_append(struct slice item, enum domain_syntax syntax, struct arena *arena, struct buf *out)
{
    if (slice_istarts_with(item, "*.")) {
        TRY(buf_append_str(out, "*."));
        item = slice_sub(item, 2, item.n);
    }
    TRY(domain_name_parse(arena, item, syntax, &item));
    return buf_append_slice(out, item);
}

static enum err host_item(struct slice item, struct arena *arena, struct buf *out)
{
    return pattern_append(item, DOMAIN_DNS, arena, out);
}

static enum err domain_item(struct slice item, struct arena *arena, struct buf *out)
{
    return pattern_append(item, DOMAIN_HOSTED, arena, out);
}

static enum err sender_item(struct slice item, struct arena *arena, struct buf *out)
{
    struct mail_address sender = mail_address_split(item);
    if (!sender.has_at) {
        return domain_item(item, arena, out);
    }
    if (sender.local.n == 0 || slice_eq_str(sender.local, "*") || mail_address_has_at(sender.local) ||
        slice_find(sender.local, ' ') < sender.local.n) {
        return ERR_INVAL;
    }
    TRY(buf_append(out, item.p, sender.local.n + 1));
    return domain_item(sender.domain, arena, out);
}

static enum err address_item(struct slice item, struct arena *arena, struct buf *out)
{
    struct ip ip;
    const size_t equals = slice_find(item, '=');
    (void)arena;
    TRY(ip_parse(slice_sub(item, 0, equals), &ip));
    if (equals < item.n && !domain_name_valid(slice_sub(item, equals + 1, item.n), DOMAIN_DNS)) {
        return ERR_INVAL;
    }
    return buf_append_slice(out, item);
}

struct list_param {
    const char *name, *takes;
    item_fn item;
    char ***items;
    size_t *n_items;
};

static enum err item_read(struct verb *v, const struct list_param *p, struct slice item)
{
    SCOPED_BUF(text, 512);
    enum err e = p->item(item, &v->arena, &text);
    if (e != OK) {
        return verb_fail(v, e, p->name,
                         CODED("route.bad_entry option expected value", "each entry of --%s must be %s, not '%.*s'"),
                         p->name, p->takes, (int)item.n, (const char *)item.p);
    }
    char *copy = arena_slice_str(&v->arena, buf_slice(&text));
    TRY_ALLOC(copy);
    (*p->items)[(*p->n_items)++] = copy;
    return OK;
}

static enum err list_read(struct verb *v, const struct list_param *p)
{
    struct slice rest = slice_str(verb_text(v, p->name));
    *p->items = arena_calloc(&v->arena, rest.n, sizeof(char *));
    TRY_ALLOC(*p->items);
    while (rest.n > 0) {
        TRY(item_read(v, p, piece_take(&rest, ',')));
    }
    return OK;
}

static enum err lists_read(struct verb *v, Pb__Route *r)
{
    const struct list_param lists[] = {
        {"from", "USER@DOMAIN, DOMAIN or *.DOMAIN", sender_item, &r->from, &r->n_from},
        {"to", "DOMAIN or *.DOMAIN", domain_item, &r->to, &r->n_to},
        {"site", "an MX host or *.DOMAIN", host_item, &r->site, &r->n_site},
        {"source", "an IP address or ADDRESS=NAME", address_item, &r->sources, &r->n_sources},
    };
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        TRY(list_read(v, &lists[i]));
    }
    return OK;
}

/* Moves the names of ADDRESS=NAME into their own list. A route without names stays readable at every level. */
static enum err source_helos_split(struct verb *v, Pb__Route *r)
{
    r->source_helos = arena_calloc(&v->arena, r->n_sources + 1, sizeof(char *));
    TRY_ALLOC(r->source_helos);
    for (size_t i = 0; i < r->n_sources; i++) {
        char *helo = strchrnul(r->sources[i], '=');
        if (helo[0] == '=') {
            *helo++ = '\0';
            r->n_source_helos = r->n_sources;
        }
        r->source_helos[i] = helo;
    }
    return OK;
}

static enum err password_read(void *verb, struct buf *out, struct buf *why)
{
    return verb_read(verb, "password_file", out, why);
}

static enum err smarthosts_read(struct verb *v, Pb__Route *r)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    const struct smarthost_options options = {verb_text(v, "smarthost"),     verb_text(v, "tls"), verb_text(v, "user"),
                                              verb_text(v, "password_file"), password_read,       v};
    if (!verb_given(v, "smarthost") &&
        (verb_given(v, "tls") || verb_given(v, "user") || verb_given(v, "password_file"))) {
        return verb_fail(
            v, ERR_INVAL, "smarthost",
            CODED("route.needs_smarthost",
                  "--tls, --user and --password-file need --smarthost, because they apply only to connections "
                  "to a smarthost"));
    }
    return verb_fail_coded(v, smarthosts_parse(&options, &v->arena, r, &why), "route.bad_smarthost", &why);
}

static enum err route_read(struct verb *v, Pb__Route *r)
{
    for (const struct verb_arg *arg = v->args; arg < v->args + v->n_args; arg++) {
        /* A script's empty --to must not make a route for all mail. */
        if (arg->text != NULL && (arg->text[0] == '\0' || !verb_printable(arg->text))) {
            return verb_fail(
                v, ERR_INVAL, arg->name,
                CODED("route.bad_text option", "the value of `%s` must not be empty or contain control characters"),
                arg->name);
        }
    }
    r->direct = verb_given(v, "direct");
    r->helo = (char *)(uintptr_t)verb_text(v, "helo");
    r->dkim = (char *)(uintptr_t)verb_text(v, "dkim");
    r->connections_max = (uint32_t)verb_number(v, "connections");
    r->messages_minute = (uint32_t)verb_number(v, "messages_minute");
    r->kinds = (uint32_t)verb_number(v, "kind");
    TRY(lists_read(v, r));
    TRY(source_helos_split(v, r));
    return smarthosts_read(v, r);
}

/* --- the route --- */

/* NULL: there is none. */
static const struct phrase *route_problem(const char *name, const Pb__Route *r)
{
    bool limits = route_decides(r, ROUTE_TOPIC_SITE_LIMITS) || route_decides(r, ROUTE_TOPIC_DOMAIN_LIMITS);
    if (strlen(name) > ROUTE_ADD_NAME_BYTES_MAX || strchr(name, '.') != NULL ||
        !domain_name_valid(slice_str(name), DOMAIN_DNS)) {
        return PHRASE("route.bad_name", "the route's name must consist of at most 63 letters, digits, '-' and '_'");
    }
    if (r->helo[0] != '\0' && !domain_name_valid(slice_str(r->helo), DOMAIN_DNS)) {
        return PHRASE("route.bad_helo", "--helo must be a host name");
    }
    enum route_dkim dkim;
    if (route_decides(r, ROUTE_TOPIC_DKIM) && route_dkim_parse(r->dkim, &dkim) != OK) {
        return PHRASE("route.bad_dkim", "--dkim must be `both`, `rsa` or `none`");
    }
    if (r->direct && r->n_smarthosts > 0) {
        return PHRASE("route.direct_and_smarthost", "--direct and --smarthost cannot be used together");
    }
    if (limits && r->n_from > 0 && r->n_sources == 0) {
        return PHRASE(
            "route.sender_limits",
            "a route with --from can set connection or rate limits only if it has its own --source or --smarthost, "
            "because all senders otherwise share the limits of a destination; to limit one sender, see `pillarbox "
            "ctl limit`");
    }
    if (limits && r->kinds != 0 && r->n_sources == 0) {
        return PHRASE(
            "route.kind_limits",
            "a route with --kind can set connection or rate limits only if it has its own --source or --smarthost, "
            "because all kinds of mail otherwise share the limits of a destination");
    }
    if (!limits && !route_decides(r, ROUTE_TOPIC_TRANSPORT) && !route_decides(r, ROUTE_TOPIC_SOURCE) &&
        !route_decides(r, ROUTE_TOPIC_DKIM)) {
        return PHRASE(
            "route.no_effect",
            "the route must have at least one of --smarthost, --direct, --source, --helo, --dkim, --connections and "
            "--messages-minute");
    }
    return NULL;
}

static enum err route_put(struct verb *v, Pb__OpSettingSet *op, void *route)
{
    if (op->setting->version != 0 && !verb_given(v, "replace")) {
        return verb_fail(v, ERR_EXISTS, "name",
                         CODED("route.exists", "a route with this name already exists; use --replace to change it"));
    }
    verb_audit(v, op->setting->name, verb_route_options(v, op->setting->route), verb_route_options(v, route));
    op->setting->route = route;
    return OK;
}

static enum err route_add_run(struct verb *v)
{
    Pb__Route route = PB__ROUTE__INIT;
    const char *name = verb_text(v, "name");
    TRY(route_read(v, &route));
    if (name[0] == '-') {
        return verb_misuse(v, "name", CODED("route.name_dash", "the route's name must not begin with a dash"));
    }
    const struct phrase *problem = route_problem(name, &route);
    if (problem != NULL) {
        return verb_fail(v, ERR_INVAL, NULL, "%p", NESTED(problem));
    }
    if (route.kinds != 0 || route.n_source_helos > 0) {
        TRY(verb_require(v, FEATURE_OUTGOING_SPAM));
    }
    bool is_stored;
    TRY(verb_setting_is(v, PB__SETTING_KIND__SETTING_ROUTE, name, &route.base, &is_stored));
    if (is_stored && verb_given(v, "replace")) {
        return OK;
    }
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_ROUTE, name, route_put, &route);
    if (e == ERR_LIMIT) {
        return verb_fail(v, e, NULL,
                         CODED("route.limit", "a cluster can have at most 1,000 routes, each of at most 64 KiB"));
    }
    return e;
}

VERB(route_add) = {
    .name = "route add",
    .group = GROUP_SENDING,
    .help =
        "add a route for outgoing mail that matches --from, --to, --site and --kind; lists are comma-separated, and "
        "*.DOMAIN matches all subdomains; routes are evaluated in name order, and the next hop, source address, "
        "limits and DKIM signatures each come from the first matching route that sets them",
    .params = route_add_params,
    .usage = "NAME [--from SENDERS] [--to DOMAINS] [--site MX_HOSTS] [--kind KINDS] [--direct | --smarthost HOSTS "
             "[--tls MODE] "
             "[--user USER --password-file FILE]] [--source ADDRESSES] [--helo NAME] [--connections N] "
             "[--messages-minute N] [--dkim both|rsa|none] [--replace]",
    .run = route_add_run,
    .route = "POST /v1/routes",
};
