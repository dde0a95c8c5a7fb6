#include <stdio.h>

#include "deploy/program/ctl/ctl_alias.h"
#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_file.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_level.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_relayed.h"
#include "deploy/program/ctl/ctl_setting.h"
#include "frontend/route/route_mx.h"
#include "frontend/route/route_rule.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/rpc/level.h"

#define VERB "domain relay"

/* What an option does. */
struct action {
    const char *option;
    enum ctl_relayed how;
    ctl_relayed_edit edit; /* of the list */
};

static const struct action actions[] = {
    {"--all", CTL_RELAYED_ALL, ctl_relayed_replace},     {"--off", CTL_RELAYED_NO, ctl_relayed_replace},
    {"--only", CTL_RELAYED_LISTED, ctl_relayed_replace}, {"--add", CTL_RELAYED_LISTED, ctl_set_add},
    {"--remove", CTL_RELAYED_LISTED, ctl_set_remove},
};

struct relaying {
    const struct action *action; /* NULL: the command only shows */
    const char *domain;          /* as it is stored */
    const char *dns_domain;
    enum ctl_relayed old;
    struct ctl_set names;
    bool routed;
};

static enum err refuse(const struct relaying *r, const char *why)
{
    fprintf(stderr, "pillarbox ctl: " VERB " %s: %s\n", r->domain, why);
    return ERR_PERM;
}

/* --- the names that were given --- */

/* Cuts the domain off the addresses. One file may serve several domains, so those of others are left out. */
static enum err names_choose(struct relaying *r, struct ctl_set addresses)
{
    size_t n = 0;
    for (size_t i = 0; i < addresses.n; i++) {
        struct mail_address parts = mail_address_split_str(addresses.list[i]);
        if (!slice_eq_str(parts.domain, r->dns_domain)) {
            continue;
        }
        if (parts.local.n == 0) {
            return refuse(r, "the list names the whole domain, which is --all");
        }
        addresses.list[i][parts.local.n] = '\0';
        addresses.list[n++] = addresses.list[i];
    }
    if (n == 0) {
        return refuse(r, "no address of this domain was given");
    }
    if (n < addresses.n) {
        fprintf(stderr, "pillarbox ctl: " VERB ": addresses of other domains are left out: %zu\n", addresses.n - n);
    }
    r->names = ctl_set_of(addresses.list, n);
    return OK;
}

static enum err names_read(struct relaying *r, const struct ctl_items *items, struct import_set *set)
{
    struct ctl_set addresses;
    if (r->action->edit != ctl_relayed_replace && r->old != CTL_RELAYED_LISTED) {
        return refuse(r, "the domain has no list: begin one with --only");
    }
    if (!ctl_items_read(items, set, &addresses)) {
        return ERR_PERM;
    }
    return names_choose(r, addresses);
}

/* --- the change --- */

static enum err route_visit(struct ctl *c, const Pb__Setting *setting, void *user)
{
    struct relaying *r = user;
    const Pb__Route *route = setting->route;
    (void)c;
    for (size_t i = 0; i < route->n_to && route_decides(route, ROUTE_TOPIC_WAY); i++) {
        r->routed = r->routed || route_name_fits(route->to[i], r->dns_domain);
    }
    return OK;
}

static enum err advice_print(struct ctl *c, struct relaying *r)
{
    struct ctl_targets rest;
    TRY(ctl_setting_list(c, PB__SETTING_KIND__SETTING_ROUTE, route_visit, r));
    TRY(ctl_alias_get_domain(c, r->domain, &rest));
    if (!r->routed) {
        fprintf(stderr,
                "No route names %s, so its mail leaves like all other: by the smarthost, or to the MX hosts that "
                "are better than this one. See `pillarbox ctl route add`.\n",
                r->domain);
    }
    if (r->action->how == CTL_RELAYED_ALL && rest.n > 0) {
        fprintf(stderr, "The alias @%s gets no mail while all addresses are relayed.\n", r->domain);
    }
    return OK;
}

static enum err domain_write(struct ctl *c, const struct relaying *r)
{
    const char *after = arena_printf(&c->arena, "relayed=%s", ctl_relayed_name(r->action->how));
    const char *names = ctl_targets_text(c, &(struct ctl_targets){r->names.list, r->names.n});
    if (after == NULL || names == NULL) {
        return ERR_NOMEM;
    }
    if (r->names.n > 0) {
        after = arena_printf(&c->arena, "%s %s=%s", after, r->action->option + strlen("--"), names);
    }
    ctl_audit(c, r->domain, arena_printf(&c->arena, "relayed=%s", ctl_relayed_name(r->old)), after);
    return ctl_relayed_set(c, r->domain, r->action->how);
}

/* A list is whole before it counts, and is dropped when it counts no more. */
static enum err relaying_change(struct ctl *c, struct relaying *r)
{
    enum ctl_relayed how = r->action->how;
    TRY(ctl_level_await(c, LEVEL_RECIPIENTS));
    if (how != CTL_RELAYED_LISTED && how != r->old) {
        TRY(domain_write(c, r));
    }
    TRY(ctl_relayed_list_change(c, r->domain, r->action->edit, &r->names));
    if (how == CTL_RELAYED_LISTED) {
        TRY(domain_write(c, r));
    }
    if (how != CTL_RELAYED_NO && how != r->old) {
        return advice_print(c, r);
    }
    return OK;
}

/* --- the command --- */

static enum err relaying_print(struct ctl *c, const struct relaying *r, bool with_list)
{
    struct ctl_set names = {.n = 0};
    enum ctl_relayed how = r->action != NULL ? r->action->how : r->old;
    if (how == CTL_RELAYED_LISTED) {
        TRY(ctl_relayed_list(c, r->domain, &names));
    }
    if (!with_list) {
        ctl_out_object(c);
        CTL_FIELDS(c, {CTL_TEXT("relayed", ctl_relayed_name(how))},
                   {CTL_NUMBER("addresses", names.n), .none = how != CTL_RELAYED_LISTED, .optional = true});
        ctl_out_end(c);
        return OK;
    }
    ctl_out_list(c, NULL);
    for (size_t i = 0; i < names.n; i++) {
        char address[512];
        snprintf(address, sizeof(address), "%s@%s", names.list[i], r->domain);
        CTL_ROW(c, {CTL_TEXT("address", address)});
    }
    ctl_out_end(c);
    return OK;
}

static enum err relaying_do(struct ctl *c, struct relaying *r, const struct ctl_items *items, bool with_list)
{
    SCOPED(import_set_fini) struct import_set set = {.n_bad = 0};
    TRY(ctl_domain_find(c, r->domain, &r->domain));
    TRY(ctl_domain_new(c, r->domain, &r->dns_domain));
    TRY(ctl_relayed_get(c, r->domain, &r->old));
    bool removes = r->action != NULL && r->action->edit == ctl_set_remove;
    import_set_init(&set, &(struct import_options){.domain = r->domain, .stored = removes});
    if (r->action != NULL && r->action->how == CTL_RELAYED_LISTED) {
        TRY(names_read(r, items, &set));
    }
    if (r->action != NULL) {
        TRY(relaying_change(c, r));
    }
    return relaying_print(c, r, with_list);
}

/* False: there are several. */
static bool action_take(int *argc, char **argv, const struct action **out)
{
    size_t n = 0;
    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
        if (ctl_flag(argc, argv, actions[i].option)) {
            *out = &actions[i];
            n++;
        }
    }
    return n <= 1;
}

static int relaying_fail(const char *domain, enum err e)
{
    if (e == ERR_NOTFOUND) {
        return ctl_missing(VERB, domain, e, CTL_NO_SUCH_DOMAIN);
    }
    if (e == ERR_LIMIT) {
        return ctl_fail_why(VERB, slice_str("a domain's list may have about 4 MB of names"), e);
    }
    if (e == ERR_PERM) { /* the reason was printed */
        return 1;
    }
    return ctl_setting_fail(VERB, domain, e);
}

static int domain_relay_run(struct ctl *c, int argc, char **argv)
{
    struct relaying r = {.action = NULL};
    bool with_list = ctl_flag(&argc, argv, "--list");
    const char *path = ctl_option(&argc, argv, "--file");
    if (!action_take(&argc, argv, &r.action) || argc == 0 ||
        (argc > 1 || path != NULL) != (r.action != NULL && r.action->how == CTL_RELAYED_LISTED)) {
        return CTL_USAGE;
    }
    r.domain = argv[0];
    const struct ctl_items items = {VERB, import_item_relayed, argv + 1, (size_t)argc - 1, path};
    enum err e = relaying_do(c, &r, &items, with_list);
    if (e != OK) {
        return relaying_fail(argv[0], e);
    }
    return 0;
}

CTL_CMD(domain_relay) = {
    .name = VERB,
    .args = "DOMAIN [--all | --off | (--only | --add | --remove) [ADDRESS...] [--file FILE]] [--list] [--json]",
    .help = "show or set which addresses go on to another server if they are not users or aliases: all, or those of a "
            "list",
    .run = domain_relay_run,
};
