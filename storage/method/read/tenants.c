/* ReadTenants: one tenant, or a page of them. ERR_INVAL, ERR_EXPIRED. */
#include "proto/base/scope.h"
#include "storage/directory/revocations.h"
#include "storage/directory/tenant_holds.h"
#include "storage/directory/tenants.h"
#include "storage/method/name_page.h"

struct tenant_listing {
    struct arena *arena;
    struct store store;
    const char *search;
    Pb__ReadTenantsResult answer;
    struct dir_spellings spellings; /* Of `search`, if that is a valid domain. */
};

static enum err tenant_add(struct tenant_listing *l, const struct dir_tenant *t)
{
    Pb__Tenant *m = arena_alloc(l->arena, sizeof(*m));
    Pb__TenantLimits *limits = arena_alloc(l->arena, sizeof(*limits));
    if (m == NULL || limits == NULL) {
        return ERR_NOMEM;
    }
    pb__tenant_limits__init(limits);
    limits->domains = t->limits[DIR_DOMAINS];
    limits->users = t->limits[DIR_USERS];
    limits->aliases = t->limits[DIR_ALIASES];
    limits->quota_bytes = t->limits[DIR_QUOTA_BYTES];
    pb__tenant__init(m);
    m->name = arena_slice_str(l->arena, slice_str(t->name));
    m->id = t->id;
    m->version = t->version;
    m->suspended = t->suspended;
    m->external_id = arena_slice_str(l->arena, slice_str(t->external_id));
    m->limits = limits;
    m->counts = dir_usage_message(l->arena, &t->usage);
    m->created_s = t->created_s;
    if (m->name == NULL || m->external_id == NULL || m->counts == NULL) {
        return ERR_NOMEM;
    }
    Pb__Setting *hold = NULL;
    TRY(store_optional(dir_tenant_hold_get(&l->store, l->arena, t->id, &hold)));
    m->held = hold != NULL;
    l->answer.tenants[l->answer.n_tenants++] = m;
    return OK;
}

static bool tenant_domain_matches(const struct tenant_listing *l, struct slice domain)
{
    for (size_t i = 0; i < l->spellings.n; i++) {
        if (slice_eq(domain, l->spellings.list[i])) {
            return true;
        }
    }
    return name_page_matches(domain, l->search);
}

/* ERR_NOTFOUND: none of the tenant's domains matches the search. */
static enum err tenant_add_by_domain(struct tenant_listing *l, const struct dir_tenant *t)
{
    struct key prefix;
    struct slice domain;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_tenant_domains_key(&prefix, &l->store, t->id);
    TRY(scan_open(&sc, &l->store, &prefix));
    do {
        TRY(scan_next(&sc, &domain, &value));
    } while (!tenant_domain_matches(l, domain));
    return tenant_add(l, t);
}

static enum err tenant_visit(void *ctx, struct slice name)
{
    struct tenant_listing *l = ctx;
    struct dir_tenant t;
    TRY(store_required(dir_tenant_find(&l->store, name, &t)));
    if (!name_page_matches(name, l->search) && !name_page_matches(slice_str(t.external_id), l->search)) {
        return store_optional(tenant_add_by_domain(l, &t));
    }
    return tenant_add(l, &t);
}

/* ERR_NOTFOUND: there is none to list. */
static enum err tenants_list(struct read_context *rc, const Pb__ReadTenants *req, struct tenant_listing *l)
{
    struct dir_tenant t;
    struct name_page page = {
        .after = req->after, .limit = req->limit, .n_taken = &l->answer.n_tenants, .visit = tenant_visit, .ctx = l};
    if (req->check != NULL) {
        return revocations_verify(&l->store, req->check, rc->wall_ms);
    }
    if (req->id != 0) {
        TRY(dir_tenant_get(&l->store, req->id, &t));
        return tenant_add(l, &t);
    }
    if (req->name[0] != '\0') {
        TRY(dir_tenant_find(&l->store, slice_str(req->name), &t));
        return tenant_add(l, &t);
    }
    if (!dir_external_id_valid(slice_str(req->external_id))) {
        return ERR_NOTFOUND;
    }
    if (req->external_id[0] != '\0') {
        dir_external_id_key(&page.prefix, &l->store, req->external_id);
    } else {
        dir_key(&page.prefix, &l->store, DIRECTORY_TENANT_NAMES);
    }
    const enum err e = dir_domain_spellings(l->arena, slice_str(l->search), &l->spellings);
    if (e != ERR_INVAL) {
        TRY(e);
    }
    return name_page_walk(rc, &page, &l->answer.next);
}

static enum err tenants_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                            struct buf *attach)
{
    const Pb__ReadTenants *req = (const Pb__ReadTenants *)request;
    struct tenant_listing l = {rc->arena, method_store(rc), req->search, PB__READ_TENANTS_RESULT__INIT, {.n = 0}};
    (void)attach;
    l.answer.tenants = arena_calloc(rc->arena, NAME_PAGE_MAX, sizeof(*l.answer.tenants));
    TRY_ALLOC(l.answer.tenants);
    TRY(store_optional(tenants_list(rc, req, &l)));
    return pb_pack(&l.answer.base, meta);
}

STORAGE_METHOD(tenants) = {
    .method = METHOD_TENANTS,
    .run = tenants_run,
};
