#include <stdio.h>

#include "deploy/program/verbs/directory/alias.h"
#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/directory/items.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/directory/relayed.h"
#include "deploy/program/verbs/directory/setting.h"
#include "frontend/route/route_mx.h"
#include "frontend/route/route_rule.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define WHAT "domain relay"

/* What an option does. */
struct action {
    const char *option;
    enum verb_relayed how;
    verb_relayed_edit edit; /* of the list */
};

static const struct action actions[] = {
    {"--all", VERB_RELAYED_ALL, verb_relayed_replace},     {"--off", VERB_RELAYED_NO, verb_relayed_replace},
    {"--only", VERB_RELAYED_LISTED, verb_relayed_replace}, {"--add", VERB_RELAYED_LISTED, verb_set_add},
    {"--remove", VERB_RELAYED_LISTED, verb_set_remove},
};

struct relaying {
    const struct action *action; /* NULL: the command only shows */
    const char *domain;          /* as it is stored */
    const char *dns_domain;
    enum verb_relayed old;
    struct verb_set names;
    bool routed;
};

static enum err refuse(const struct relaying *r, const char *why)
{
    fprintf(stderr, "pillarbox ctl: " WHAT " %s: %s\n", r->domain, why);
    return ERR_PERM;
}

/* --- the names that were given --- */

/* Cuts the domain off the addresses. One file may serve several domains, so those of others are left out. */
static enum err names_choose(struct relaying *r, struct verb_set addresses)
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
        fprintf(stderr, "pillarbox ctl: " WHAT ": addresses of other domains are left out: %zu\n", addresses.n - n);
    }
    r->names = verb_set_of(addresses.list, n);
    return OK;
}

static enum err names_read(struct relaying *r, const struct old_items *items, struct import_set *set)
{
    struct verb_set addresses;
    if (r->action->edit != verb_relayed_replace && r->old != VERB_RELAYED_LISTED) {
        return refuse(r, "the domain has no list: begin one with --only");
    }
    if (!old_items_read(items, set, &addresses)) {
        return ERR_PERM;
    }
    return names_choose(r, addresses);
}

/* --- the change --- */

static enum err route_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct relaying *r = user;
    const Pb__Route *route = setting->route;
    (void)v;
    for (size_t i = 0; i < route->n_to && route_decides(route, ROUTE_TOPIC_WAY); i++) {
        r->routed = r->routed || route_name_fits(route->to[i], r->dns_domain);
    }
    return OK;
}

static enum err advice_print(struct verb *v, struct relaying *r)
{
    struct verb_targets rest;
    TRY(verb_setting_list(v, PB__SETTING_KIND__SETTING_ROUTE, route_visit, r));
    TRY(verb_alias_get_domain(v, r->domain, &rest));
    if (!r->routed) {
        fprintf(stderr,
                "No route names %s, so its mail leaves like all other: by the smarthost, or to the MX hosts that "
                "are better than this one. See `pillarbox ctl route add`.\n",
                r->domain);
    }
    if (r->action->how == VERB_RELAYED_ALL && rest.n > 0) {
        fprintf(stderr, "The alias @%s gets no mail while all addresses are relayed.\n", r->domain);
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
        after = arena_printf(&v->arena, "%s %s=%s", after, r->action->option + strlen("--"), names);
    }
    verb_audit(v, r->domain, arena_printf(&v->arena, "relayed=%s", verb_relayed_name(r->old)), after);
    return verb_relayed_set(v, r->domain, r->action->how);
}

/* A list is whole before it counts, and is dropped when it counts no more. */
static enum err relaying_change(struct verb *v, struct relaying *r)
{
    enum verb_relayed how = r->action->how;
    TRY(verb_require(v, FEATURE_RECIPIENTS));
    if (how != VERB_RELAYED_LISTED && how != r->old) {
        TRY(domain_write(v, r));
    }
    TRY(verb_relayed_list_change(v, r->domain, r->action->edit, &r->names));
    if (how == VERB_RELAYED_LISTED) {
        TRY(domain_write(v, r));
    }
    if (how != VERB_RELAYED_NO && how != r->old) {
        return advice_print(v, r);
    }
    return OK;
}

/* --- the command --- */

static enum err relaying_print(struct verb *v, const struct relaying *r, bool with_list)
{
    struct verb_set names = {.n = 0};
    enum verb_relayed how = r->action != NULL ? r->action->how : r->old;
    if (how == VERB_RELAYED_LISTED) {
        TRY(verb_relayed_list(v, r->domain, &names));
    }
    if (!with_list) {
        ctl_out_object(v);
        CTL_FIELDS(v, {CTL_TEXT("relayed", verb_relayed_name(how))},
                   {CTL_NUMBER("addresses", names.n), .none = how != VERB_RELAYED_LISTED, .optional = true});
        ctl_out_end(v);
        return OK;
    }
    ctl_out_list(v, NULL);
    for (size_t i = 0; i < names.n; i++) {
        char address[512];
        snprintf(address, sizeof(address), "%s@%s", names.list[i], r->domain);
        CTL_ROW(v, {CTL_TEXT("address", address)});
    }
    ctl_out_end(v);
    return OK;
}

static enum err relaying_do(struct verb *v, struct relaying *r, const struct old_items *items, bool with_list)
{
    SCOPED(import_set_fini) struct import_set set = {.n_bad = 0};
    TRY(verb_domain_find(v, r->domain, &r->domain));
    TRY(verb_domain_new(v, r->domain, &r->dns_domain));
    TRY(verb_relayed_get(v, r->domain, &r->old));
    bool removes = r->action != NULL && r->action->edit == verb_set_remove;
    import_set_init(&set, &(struct import_options){.domain = r->domain, .stored = removes});
    if (r->action != NULL && r->action->how == VERB_RELAYED_LISTED) {
        TRY(names_read(r, items, &set));
    }
    if (r->action != NULL) {
        TRY(relaying_change(v, r));
    }
    return relaying_print(v, r, with_list);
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
        return old_missing(WHAT, domain, e, VERB_NO_SUCH_DOMAIN);
    }
    if (e == ERR_LIMIT) {
        return old_fail_why(WHAT, slice_str("a domain's list may have about 4 MB of names"), e);
    }
    if (e == ERR_PERM) { /* the reason was printed */
        return 1;
    }
    return old_setting_fail(WHAT, domain, e);
}

static int domain_relay_run(struct verb *v, int argc, char **argv)
{
    struct relaying r = {.action = NULL};
    bool with_list = ctl_flag(&argc, argv, "--list");
    const char *path = ctl_option(&argc, argv, "--file");
    if (!action_take(&argc, argv, &r.action) || argc == 0 ||
        (argc > 1 || path != NULL) != (r.action != NULL && r.action->how == VERB_RELAYED_LISTED)) {
        return CTL_USAGE;
    }
    r.domain = argv[0];
    const struct old_items items = {WHAT, import_item_relayed, argv + 1, (size_t)argc - 1, path};
    enum err e = relaying_do(v, &r, &items, with_list);
    if (e != OK) {
        return relaying_fail(argv[0], e);
    }
    return 0;
}

VERB(domain_relay) = {
    .name = WHAT,
    .old_args = "DOMAIN [--all | --off | (--only | --add | --remove) [ADDRESS...] [--file FILE]] [--list] [--json]",
    .help = "show or set which addresses go on to another server if they are not users or aliases: all, or those of a "
            "list",
    .old_run = domain_relay_run,
};
