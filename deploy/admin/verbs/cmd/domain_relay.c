#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/domains/relayed.h"
#include "deploy/admin/verbs/users/items.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/route/route_mx.h"
#include "frontend/route/route_rule.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

static const struct verb_param domain_relay_params[] = {
    {"domain", PARAM_OUR_DOMAIN, PARAM_SUBJECT, "Name of the domain."},
    {"all", PARAM_FLAG, PARAM_OPTION, "Relay mail for all addresses in the domain that are not local users or aliases.",
     .excludes = "off|only|add|remove"},
    {"off", PARAM_FLAG, PARAM_OPTION, "Stop relaying mail for the domain.", .excludes = "only|add|remove"},
    {"only", PARAM_FLAG, PARAM_OPTION,
     "Relay mail to another server only for the given addresses. They replace the domain's current list of relayed "
     "addresses.",
     .needs = "address|file", .excludes = "add|remove"},
    {"add", PARAM_FLAG, PARAM_OPTION,
     "Add the given addresses to the list of the domain's addresses whose mail is relayed to another server.",
     .needs = "address|file", .excludes = "remove"},
    {"remove", PARAM_FLAG, PARAM_OPTION,
     "Remove the given addresses from the list of the domain's addresses whose mail is relayed to another server.",
     .needs = "address|file"},
    {"address", PARAM_TEXT, PARAM_POSITION | PARAM_REPEATED,
     "Addresses that replace the domain's list of relayed addresses, or that are added to or removed from that list.",
     .needs = "only|add|remove", .member = "addresses"},
    {"file", PARAM_INPUT, PARAM_OPTION,
     "File with more addresses to set in, add to or remove from the list of relayed addresses, one per line.",
     .needs = "only|add|remove"},
    {"list", PARAM_FLAG, PARAM_OPTION,
     "Return the addresses whose mail is relayed to another server, instead of a summary."},
    {NULL},
};

static const struct verb_cell domain_relay_fields[] = {
    {"relayed", CELL_TEXT,
     "Which addresses of the domain are relayed to another server if they are not local users or aliases: `no` for "
     "none, `all`, or `listed` for only those on the domain's relay list."},
    {"addresses", CELL_NUMBER,
     "Number of addresses on the list of the domain's addresses whose mail is relayed to another server.",
     .optional = true},
    {NULL},
};

static const struct verb_cell domain_relay_rows[] = {
    {"address", CELL_TEXT, "Address whose mail is relayed to another server."},
    {NULL},
};

/* What a flag does. */
struct action {
    const char *param;
    enum verb_relayed how;
    verb_relayed_edit edit; /* of the list */
};

static const struct action actions[] = {
    {"all", VERB_RELAYED_ALL, verb_relayed_replace},     {"off", VERB_RELAYED_NO, verb_relayed_replace},
    {"only", VERB_RELAYED_LISTED, verb_relayed_replace}, {"add", VERB_RELAYED_LISTED, verb_set_add},
    {"remove", VERB_RELAYED_LISTED, verb_set_remove},
};

struct relaying {
    const struct action *action; /* NULL: the verb only shows */
    const char *domain;          /* as it is stored */
    const char *dns_domain;
    enum verb_relayed old;
    struct verb_set names;
    bool routed;
};

/* --- the names that were given --- */

/* Cuts the domain off the addresses. One file may serve several domains, so those of others are left out. */
static enum err names_choose(struct verb *v, struct relaying *r, struct verb_set addresses)
{
    size_t n = 0;
    for (size_t i = 0; i < addresses.n; i++) {
        struct mail_address parts = mail_address_split_str(addresses.list[i]);
        if (!slice_eq_str(parts.domain, r->dns_domain)) {
            continue;
        }
        if (parts.local.n == 0) {
            return verb_fail_on(
                v, ERR_PERM, "address", r->domain,
                CODED("relay.whole_domain",
                      "the relay list cannot contain the whole domain; use --all to relay all addresses"));
        }
        addresses.list[i][parts.local.n] = '\0';
        addresses.list[n++] = addresses.list[i];
    }
    if (n == 0) {
        return verb_fail_on(
            v, ERR_PERM, "address", r->domain,
            CODED("relay.unchanged",
                  "no address of this domain was given, so its list of relayed addresses was not changed"));
    }
    if (n < addresses.n) {
        verb_warn(
            v,
            CODED("relay.left_out addresses", "number of addresses left out because they belong to other domains: %zu"),
            addresses.n - n);
    }
    r->names = verb_set_of(addresses.list, n);
    return OK;
}

static enum err names_read(struct verb *v, struct relaying *r, struct import_set *set)
{
    struct verb_set addresses;
    if (r->action->edit != verb_relayed_replace && r->old != VERB_RELAYED_LISTED) {
        return verb_fail_on(
            v, ERR_PERM, r->action->param, r->domain,
            CODED("relay.no_list", "the domain has no list of relayed addresses; create one with --only"));
    }
    TRY(verb_items_read(v, "address", import_item_relayed, set, &addresses));
    return names_choose(v, r, addresses);
}

/* --- the change --- */

static enum err route_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct relaying *r = user;
    const Pb__Route *route = setting->route;
    (void)v;
    const bool decides =
        route_decides(route, ROUTE_TOPIC_TRANSPORT) && queue_kinds_match(route->kinds, PB__QUEUE_KIND__KIND_FORWARDED);
    for (size_t i = 0; i < route->n_to && decides; i++) {
        r->routed = r->routed || route_name_fits(route->to[i], r->dns_domain);
    }
    return OK;
}

static enum err routing_advise(struct verb *v, struct relaying *r)
{
    struct verb_targets rest;
    TRY(verb_setting_list(v, PB__SETTING_KIND__SETTING_ROUTE, route_visit, r));
    TRY(verb_alias_get_domain(v, r->domain, &rest));
    if (!r->routed) {
        verb_advise(v,
                    "No route matches %s by name, so its mail is sent like any other outgoing mail: through the "
                    "smarthost, or to the MX hosts that are preferred over this server. See `pillarbox ctl route add`.",
                    r->domain);
    }
    if (r->action->how == VERB_RELAYED_ALL && rest.n > 0) {
        verb_advise(v, "The alias @%s gets no mail while all addresses are relayed.", r->domain);
    }
    return OK;
}

static enum err domain_write(struct verb *v, const struct relaying *r)
{
    const char *after = arena_printf(&v->arena, "relayed=%s", verb_relayed_name(r->action->how));
    const char *names = verb_targets_text(v, &(struct verb_targets){r->names.list, r->names.n});
    if (after == NULL || names == NULL) {
        return ERR_NOMEM;
    }
    if (r->names.n > 0) {
        after = arena_printf(&v->arena, "%s %s=%s", after, r->action->param, names);
    }
    verb_audit(v, r->domain, arena_printf(&v->arena, "relayed=%s", verb_relayed_name(r->old)), after);
    return verb_relayed_set(v, r->domain, r->action->how);
}

/* A list is whole before it counts, and is dropped when it counts no more. */
static enum err relaying_change(struct verb *v, struct relaying *r)
{
    enum verb_relayed how = r->action->how;
    TRY(verb_require(v, FEATURE_RECIPIENTS));
    if (how == VERB_RELAYED_LISTED && how == r->old && r->action->edit == verb_relayed_replace) {
        struct verb_set stored;
        TRY(verb_relayed_list(v, r->domain, &stored));
        if (verb_set_same(&stored, &r->names)) {
            return OK;
        }
    }
    if (how != VERB_RELAYED_LISTED && how != r->old) {
        TRY(domain_write(v, r));
    }
    TRY(verb_relayed_list_change(v, r->domain, r->action->edit, &r->names));
    if (how == VERB_RELAYED_LISTED) {
        TRY(domain_write(v, r));
    }
    if (how != VERB_RELAYED_NO && how != r->old) {
        return routing_advise(v, r);
    }
    return OK;
}

/* --- the verb --- */

static enum err relaying_show(struct verb *v, const struct relaying *r)
{
    struct verb_set names = {.n = 0};
    enum verb_relayed how = r->action != NULL ? r->action->how : r->old;
    if (how == VERB_RELAYED_LISTED) {
        TRY(verb_relayed_list(v, r->domain, &names));
    }
    if (!verb_given(v, "list")) {
        VERB_FIELDS(v, {"relayed", .text = verb_relayed_name(how)},
                    {"addresses", .number = names.n, .none = how != VERB_RELAYED_LISTED});
        return OK;
    }
    verb_list(v, NULL);
    for (size_t i = 0; i < names.n; i++) {
        char address[512];
        snprintf(address, sizeof(address), "%s@%s", names.list[i], r->domain);
        VERB_ROW(v, {"address", .text = address});
    }
    return OK;
}

/* NULL: none is asked for. */
static const struct action *action_find(const struct verb *v)
{
    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
        if (verb_given(v, actions[i].param)) {
            return &actions[i];
        }
    }
    return NULL;
}

static enum err relaying_set(struct verb *v, struct relaying *r)
{
    SCOPED(import_set_fini) struct import_set set = {.n_bad = 0};
    import_set_init(&set, &(struct import_options){.domain = r->domain, .stored = r->action->edit == verb_set_remove});
    if (r->action->how == VERB_RELAYED_LISTED) {
        TRY(names_read(v, r, &set));
    }
    enum err e = relaying_change(v, r);
    if (e == ERR_LIMIT) {
        return verb_fail(
            v, e, "address",
            CODED("relay.large", "the domain's list of relayed addresses cannot be larger than about 4 MB"));
    }
    return e;
}

static enum err domain_relay_run(struct verb *v)
{
    struct relaying r = {.action = action_find(v)};
    TRY(verb_domain_find(v, verb_text(v, "domain"), &r.domain));
    TRY(verb_domain_new(v, r.domain, &r.dns_domain));
    TRY(verb_relayed_get(v, r.domain, &r.old));
    if (r.action != NULL) {
        TRY(relaying_set(v, &r));
    }
    return relaying_show(v, &r);
}

VERB(domain_relay) = {
    .name = "domain relay",
    .group = GROUP_RECEIVING,
    .help = "show or set which addresses of a domain are relayed to another server if they are not local users or "
            "aliases: all addresses, or only those on a list",
    .params = domain_relay_params,
    .usage = "DOMAIN [--all | --off | (--only | --add | --remove) [ADDRESS...] [--file FILE]] [--list] [--json]",
    .rows = domain_relay_rows,
    .fields = domain_relay_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = domain_relay_run,
    .route = "PATCH /v1/domains/{domain}/relay",
};
