#include <stdio.h>
#include <strings.h>

#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/domains/relayed.h"
#include "deploy/admin/verbs/tenants/pending.h"
#include "proto/base/minmax.h"
#include "storage/mailbox/key.h"

#define WIDE (FORM_TABLE | FORM_JSON) /* scripts count on the columns of lines */

static const struct verb_param domain_list_params[] = {
    {"tenant", PARAM_TENANT, PARAM_OPTION, "List only the domains that this tenant owns.", .label = "TENANT"},
    {"search", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED, "List only the domains whose name contains this text.",
     .label = "TEXT"},
    VERB_PAGE_PARAMS,
    {NULL},
};

static const struct verb_cell domain_list_rows[] = {
    {"domain", CELL_TEXT, "Name of the domain, in its stored form."},
    {"other_spelling", CELL_TEXT,
     "The internationalised domain name in its other encoding: Unicode if it is stored as Punycode, and vice versa.",
     .optional = true, .only = FORMS_TEXT | FORM_DATA},
    {"alias_of", CELL_TEXT, "Domain of which this domain is an alias, if any.", .optional = true, .only = WIDE},
    {"relayed", CELL_TEXT,
     "Which addresses of the domain are relayed to another server if they are not local users or aliases: `all`, or "
     "`listed` for only those on the domain's relay list. Absent if none are relayed.",
     .optional = true, .only = WIDE},
    {"catch_all", CELL_TEXTS, "Addresses that receive the mail for unknown addresses in the domain.", .optional = true,
     .only = WIDE},
    {"note", CELL_TEXT,
     "Note about the domain. It says that ownership is not yet proven, that local mail to the domain is routed by its "
     "MX records, or that the Unicode and Punycode names exist as separate domains.",
     .optional = true, .only = FORMS_TEXT},
    {"tenant", CELL_TEXT, "Tenant that owns the domain.", .optional = true, .only = WIDE},
    {"users", CELL_NUMBER, "Number of users in the domain. Null if there were too many to count.", .only = FORM_DATA},
    {"aliases", CELL_NUMBER,
     "Number of aliases in the domain, excluding users' forwards. Null if there were too many to count.",
     .only = FORM_DATA},
    {"pending", CELL_BOOL, "Whether the domain is still waiting for a DNS record to prove its ownership.",
     .only = FORM_JSON},
    {"follow_mx", CELL_BOOL,
     "Whether mail from other hosted domains to this domain is routed by its MX records instead of being delivered "
     "locally.",
     .only = FORM_JSON},
    {NULL},
};

/* *out is NULL if it has none. */
static enum err other_spelling_find(struct verb *v, const char *name, const char **out, const char **out_note)
{
    const char *dns = name;
    const char *stored = name;
    *out = verb_name_for_people(v, name);
    if (*out == NULL && verb_domain_new(v, name, &dns) == OK && strcasecmp(dns, name) != 0) {
        *out = dns;
    }
    if (*out != NULL) {
        TRY(store_optional(verb_domain_find(v, *out, &stored)));
    }
    if (strcmp(stored, name) != 0) {
        *out_note = "this spelling is a domain of its own, with other users";
    }
    return OK;
}

static enum err domain_row(struct verb *v, const Pb__HostedDomain *d)
{
    Pb__TenantCounts counts = PB__TENANT_COUNTS__INIT;
    struct verb_targets rest = {.n = 0};
    enum verb_relayed relayed = VERB_RELAYED_NO;
    const bool pending = verb_domain_is_pending(d);
    const char *other;
    const char *note = NULL;
    if (verb_form(v) != FORM_LINES) {
        TRY(verb_alias_get_domain(v, d->name, &rest));
        TRY(verb_relayed_get(v, d->name, &relayed));
    }
    TRY(other_spelling_find(v, d->name, &other, &note));
    if (pending) {
        note = "pending";
    } else if (d->follows_mx) {
        note = "follows its MX";
    }
    if (d->counts != NULL) {
        counts = *d->counts;
    }
    const char *alias_of = verb_targets_domain(&rest);
    VERB_ROW(v, {"domain", .text = d->name}, {"other_spelling", .text = other}, {"alias_of", .text = alias_of},
             {"relayed", .text = verb_relayed_name(relayed), .none = relayed == VERB_RELAYED_NO},
             {"catch_all", .texts = rest.list, .n = rest.n, .none = rest.n == 0 || alias_of != NULL},
             {"note", .text = note}, {"tenant", .text = d->tenant_name, .none = d->tenant == 0},
             {"users", .number = counts.users, .none = d->counts == NULL},
             {"aliases", .number = counts.aliases, .none = d->counts == NULL},
             {"pending", .flag = pending, .hidden = pending ? 0 : FORM_JSON},
             {"follow_mx", .flag = d->follows_mx, .hidden = d->follows_mx ? 0 : FORM_JSON});
    return OK;
}

/* For a cluster below FEATURE_TENANTS, which gives all in one page. */
static enum err ownerless_row(struct verb *v, const Pb__DirectoryItem *item, void *search)
{
    Pb__HostedDomain d = PB__HOSTED_DOMAIN__INIT;
    d.name = item->name;
    if (strcasestr(d.name, search) == NULL) {
        return OK;
    }
    return domain_row(v, &d);
}

static enum err domain_selection(struct verb *v, Pb__ReadDomains *io)
{
    const struct verb_principal *who = verb_principal(v);
    const char *name = verb_text(v, "tenant");
    const Pb__Tenant *tenant;
    io->search = (char *)(uintptr_t)verb_text_or(v, "search", "");
    io->counts = verb_form(v) == FORM_DATA;
    if (who->role == ROLE_TENANT) {
        io->tenant = who->tenant_id;
    } else if (verb_is_scoped(v)) {
        io->name = (char *)(uintptr_t)who->scope;
    } else if (name != NULL) {
        TRY(verb_missing(v, verb_tenant_get(v, name, &tenant), name, VERB_NO_TENANT));
        io->tenant = tenant->id;
    }
    if (verb_is_scoped(v) && io->tenant == 0 && io->name[0] == '\0') {
        return ERR_PERM;
    }
    return OK;
}

static enum err domain_list_run(struct verb *v)
{
    char after[VERB_CURSOR_BYTES];
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    size_t left = verb_page_limit(v);
    snprintf(after, sizeof(after), "%s", verb_text_or(v, "after", ""));
    req.after = after;
    TRY(domain_selection(v, &req));
    do {
        const Pb__ReadDomainsResult *r;
        req.limit = (uint32_t)size_min(left, VERB_PAGE_ROWS_MAX);
        arena_reset(&v->arena);
        enum err e = verb_domains_read(v, &req, &r);
        if (e == ERR_UNSUPPORTED && !verb_is_scoped(v)) {
            return verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__DOMAINS, "", ownerless_row, req.search);
        }
        TRY(e);
        for (size_t i = 0; i < r->n_domains; i++) {
            TRY(domain_row(v, r->domains[i]));
        }
        left -= r->n_domains;
        snprintf(after, sizeof(after), "%s", r->next);
    } while (after[0] != '\0' && left > 0);
    if (after[0] == '\0') {
        return OK;
    }
    return verb_next(v, after);
}

VERB(domain_list) = {
    .name = "domain list",
    .group = GROUP_USERS,
    .help = "list domains",
    .params = domain_list_params,
    .rows = domain_list_rows,
    .forms = FORMS_ALL,
    .run = domain_list_run,
    .route = "GET /v1/domains",
    .role = ROLE_DOMAIN,
};
