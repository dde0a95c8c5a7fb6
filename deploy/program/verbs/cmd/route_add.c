#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/sending/route.h"
#include "deploy/program/verbs/directory/setting.h"
#include "deploy/program/ctl/ctl_text.h"
#include "frontend/route/route_rule.h"
#include "frontend/route/smarthost.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define NAME_BYTES_MAX 63

struct addition {
    int argc; /* the arguments that are not read yet */
    char **argv;
    struct arena *arena;
    struct buf *why;
    bool replace;
    Pb__Route route;
};

static const char *option_or(struct addition *a, const char *option, const char *otherwise)
{
    const char *value = ctl_option(&a->argc, a->argv, option);
    if (value == NULL) {
        return otherwise;
    }
    return value;
}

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
    (void)arena;
    TRY(ip_parse(item, &ip));
    return buf_append_slice(out, item);
}

struct list_option {
    const char *name, *takes;
    item_fn item;
    char ***items;
    size_t *n_items;
};

static enum err read_item(struct addition *a, const struct list_option *o, struct slice item)
{
    SCOPED_BUF(text, 512);
    enum err e = o->item(item, a->arena, &text);
    if (e != OK) {
        return EXPLAIN(a->why, e, "%s takes %s, not '%.*s'", o->name, o->takes, (int)item.n, (const char *)item.p);
    }
    char *copy = arena_slice_str(a->arena, buf_slice(&text));
    if (copy == NULL) {
        return ERR_NOMEM;
    }
    (*o->items)[(*o->n_items)++] = copy;
    return OK;
}

static enum err read_list(struct addition *a, const struct list_option *o)
{
    struct slice rest = slice_str(option_or(a, o->name, ""));
    *o->items = arena_calloc(a->arena, rest.n, sizeof(char *));
    if (*o->items == NULL) {
        return ERR_NOMEM;
    }
    while (rest.n > 0) {
        TRY(read_item(a, o, piece_take(&rest, ',')));
    }
    return OK;
}

static enum err read_lists(struct addition *a)
{
    Pb__Route *r = &a->route;
    const struct list_option options[] = {
        {"--from", "USER@DOMAIN, DOMAIN or *.DOMAIN", sender_item, &r->from, &r->n_from},
        {"--to", "DOMAIN or *.DOMAIN", domain_item, &r->to, &r->n_to},
        {"--site", "an MX host or *.DOMAIN", host_item, &r->site, &r->n_site},
        {"--source", "IP addresses", address_item, &r->sources, &r->n_sources},
    };
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        TRY(read_list(a, &options[i]));
    }
    return OK;
}

/* --- the other options --- */

static enum err read_limit(struct addition *a, const char *option, uint32_t max, uint32_t *out)
{
    const char *text = option_or(a, option, NULL);
    uint64_t value = 0;
    if (text != NULL && (slice_u64(slice_str(text), &value) != OK || value == 0 || value > max)) {
        return EXPLAIN(a->why, ERR_INVAL, "%s takes a number from 1 to %u", option, max);
    }
    *out = (uint32_t)value;
    return OK;
}

static enum err read_smarthosts(struct addition *a)
{
    struct smarthost_options o = {.list = option_or(a, "--smarthost", "")};
    int before = a->argc;
    o.tls = option_or(a, "--tls", "verify");
    o.user = option_or(a, "--user", "");
    o.password_file = option_or(a, "--password-file", "");
    if (o.list[0] == '\0' && a->argc != before) {
        return EXPLAIN(a->why, ERR_INVAL, "--tls, --user and --password-file need --smarthost");
    }
    return smarthosts_parse(&o, a->arena, &a->route, a->why);
}

static enum err read_options(struct addition *a)
{
    for (int i = 0; i < a->argc; i++) { /* a script's empty --to must not make a route for all mail */
        if (a->argv[i][0] == '\0' || !verb_printable(a->argv[i])) {
            return EXPLAIN(a->why, ERR_INVAL, "an argument is empty, or has control characters");
        }
    }
    a->replace = ctl_flag(&a->argc, a->argv, "--replace");
    a->route.direct = ctl_flag(&a->argc, a->argv, "--direct");
    a->route.helo = (char *)option_or(a, "--helo", "");
    a->route.dkim = (char *)option_or(a, "--dkim", "");
    TRY(read_lists(a));
    TRY(read_limit(a, "--connections", 1000, &a->route.connections_max));
    TRY(read_limit(a, "--messages-minute", 10000000, &a->route.messages_minute));
    return read_smarthosts(a);
}

/* NULL: there is none. */
static const char *route_problem(const char *name, const Pb__Route *r)
{
    bool limits = route_decides(r, ROUTE_TOPIC_SITE_LIMITS) || route_decides(r, ROUTE_TOPIC_DOMAIN_LIMITS);
    if (strlen(name) > NAME_BYTES_MAX || strchr(name, '.') != NULL || !domain_name_valid(slice_str(name), DOMAIN_DNS)) {
        return "a name has up to 63 letters, digits, '-' and '_'";
    }
    if (r->helo[0] != '\0' && !domain_name_valid(slice_str(r->helo), DOMAIN_DNS)) {
        return "--helo takes a host name";
    }
    enum route_dkim dkim;
    if (route_decides(r, ROUTE_TOPIC_DKIM) && route_dkim_parse(r->dkim, &dkim) != OK) {
        return "--dkim takes both, rsa or none";
    }
    if (r->direct && r->n_smarthosts > 0) {
        return "mail goes either --direct or to a --smarthost";
    }
    if (limits && r->n_from > 0 && r->n_sources == 0) {
        return "senders share a site's limits unless they have their own --source or --smarthost (see `pillarbox ctl "
               "limit`)";
    }
    if (!limits && !route_decides(r, ROUTE_TOPIC_WAY) && !route_decides(r, ROUTE_TOPIC_SOURCE) &&
        !route_decides(r, ROUTE_TOPIC_DKIM)) {
        return "it needs --smarthost, --direct, --source, --helo, --dkim or a limit";
    }
    return NULL;
}

static enum err put_route(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct addition *a = user;
    if (op->setting->version != 0 && !a->replace) {
        return EXPLAIN(a->why, ERR_EXISTS, "there is a route of this name; --replace changes it");
    }
    verb_audit(v, op->setting->name, verb_route_options(v, op->setting->route), verb_route_options(v, &a->route));
    op->setting->route = &a->route;
    return OK;
}

static enum err add_route(struct verb *v, const char *name, struct addition *a)
{
    const char *problem = route_problem(name, &a->route);
    if (problem != NULL) {
        return EXPLAIN(a->why, ERR_INVAL, "%s", problem);
    }
    if (route_decides(&a->route, ROUTE_TOPIC_DKIM)) { /* an older leader would take the route, and overlook the field */
        TRY(verb_require(v, FEATURE_ROUTE_DKIM));
    }
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_ROUTE, name, put_route, a);
    if (e == ERR_LIMIT) {
        return EXPLAIN(a->why, e, "there can be 1,000 routes, of 64 KiB each");
    }
    return e;
}

static int route_add_run(struct verb *v, int argc, char **argv)
{
    SCOPED_BUF(why, 4096);
    struct addition a = {.argc = argc, .argv = argv, .arena = &v->arena, .why = &why, .route = PB__ROUTE__INIT};
    enum err e = read_options(&a);
    if (e != OK) {
        return old_fail_why("route add", buf_slice(&why), e);
    }
    if (a.argc != 1 || argv[0][0] == '-') {
        return CTL_USAGE;
    }
    e = add_route(v, argv[0], &a);
    if (why.len > 0) {
        return old_fail_why("route add", buf_slice(&why), e);
    }
    if (e != OK) {
        return old_setting_fail("route add", argv[0], e);
    }
    return 0;
}

VERB(route_add) = {
    .name = "route add",
    .old_args = "NAME [--from SENDERS] [--to DOMAINS] [--site MX_HOSTS] [--direct | --smarthost HOSTS [--tls MODE] "
                "[--user USER --password-file FILE]] [--source ADDRESSES] [--helo NAME] [--connections N] "
                "[--messages-minute N] [--dkim both|rsa|none] [--replace]",
    .help = "say how mail leaves that fits --from, --to and --site; lists have commas, and *.DOMAIN stands for the "
            "names below it; way, source, limits and signatures each come from the first route, by name, that fits and "
            "has them",
    .old_run = route_add_run,
};
