#include <stdio.h>

#include "deploy/admin/verbs/tenants/cells.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/minmax.h"

static const struct verb_param tenant_list_params[] = {
    {"search", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED,
     "List only tenants whose name, external ID or one of whose domains contains this text.", .label = "TEXT"},
    {"external_id", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED, "List only tenants with this external ID.",
     .label = "ID"},
    VERB_PAGE_PARAMS,
    {NULL},
};

static enum err domain_match_note(struct verb *v, const Pb__ReadDomainsResult *page, void *matches)
{
    (void)v;
    *(bool *)matches |= page->n_domains > 0;
    return OK;
}

static enum err own_tenant_give(struct verb *v, const Pb__ReadTenants *req)
{
    const Pb__Tenant *t;
    Pb__ReadDomains domains = PB__READ_DOMAINS__INIT;
    bool by_domain = false;
    domains.tenant = verb_principal(v)->tenant_id;
    domains.search = req->search;
    if (req->search[0] != '\0') {
        TRY(verb_domains_pages(v, domains, domain_match_note, &by_domain));
    }
    TRY(verb_tenant_by_id(v, verb_principal(v)->tenant_id, &t));
    if (strcmp(t->name, req->after) > 0 &&
        (by_domain || strcasestr(t->name, req->search) != NULL || strcasestr(t->external_id, req->search) != NULL) &&
        (req->external_id[0] == '\0' || strcmp(t->external_id, req->external_id) == 0)) {
        verb_tenant_give(v, t, verb_row);
    }
    return OK;
}

static enum err tenant_list_run(struct verb *v)
{
    char after[VERB_CURSOR_BYTES];
    Pb__ReadTenants req = PB__READ_TENANTS__INIT;
    size_t left = verb_page_limit(v);
    snprintf(after, sizeof(after), "%s", verb_text_or(v, "after", ""));
    req.after = after;
    req.search = (char *)(uintptr_t)verb_text_or(v, "search", "");
    req.external_id = (char *)(uintptr_t)verb_text_or(v, "external_id", "");
    if (verb_is_scoped(v)) {
        return own_tenant_give(v, &req);
    }
    do {
        const Pb__ReadTenantsResult *r = NULL;
        req.limit = (uint32_t)size_min(left, VERB_PAGE_ROWS_MAX);
        arena_reset(&v->arena);
        TRY(verb_directory_call(v, rpc_tenants(&req, &r)));
        for (size_t i = 0; i < r->n_tenants; i++) {
            verb_tenant_give(v, r->tenants[i], verb_row);
        }
        left -= r->n_tenants;
        snprintf(after, sizeof(after), "%s", r->next);
    } while (after[0] != '\0' && left > 0);
    if (after[0] == '\0') {
        return OK;
    }
    return verb_next(v, after);
}

VERB(tenant_list) = {
    .name = "tenant list",
    .group = GROUP_CUSTOMERS,
    .help = "list tenants with their resource counts and limits",
    .params = tenant_list_params,
    .rows = verb_tenant_cells,
    .forms = FORMS_ALL,
    .run = tenant_list_run,
    .route = "GET /v1/tenants",
    .role = ROLE_TENANT,
};
