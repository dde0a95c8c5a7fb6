#include "deploy/admin/verbs/directory/tenant.h"

#include "deploy/admin/verbs/directory/names.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/pb.h"

#define PAGE_BYTES_MAX (4 * 1024 * 1024)

/* --- tenants --- */

static enum err tenant_read(struct verb *v, const Pb__ReadTenants *req, const Pb__Tenant **out)
{
    const Pb__ReadTenantsResult *r = NULL;
    enum err e = verb_directory_call(v, rpc_tenants(req, &r));
    if (e == ERR_UNSUPPORTED) {
        return ERR_NOTFOUND;
    }
    TRY(e);
    if (r->n_tenants == 0) {
        return ERR_NOTFOUND;
    }
    *out = r->tenants[0];
    return OK;
}

enum err verb_tenant_get(struct verb *v, const char *name, const Pb__Tenant **out)
{
    Pb__ReadTenants req = PB__READ_TENANTS__INIT;
    if (name[0] == '\0') { /* that asks for a page */
        return ERR_NOTFOUND;
    }
    req.name = (char *)(uintptr_t)name;
    return tenant_read(v, &req, out);
}

enum err verb_tenant_by_id(struct verb *v, uint64_t id, const Pb__Tenant **out)
{
    Pb__ReadTenants req = PB__READ_TENANTS__INIT;
    if (id == 0) {
        return ERR_NOTFOUND;
    }
    req.id = id;
    return tenant_read(v, &req, out);
}

/* --- domains --- */

enum err verb_domains_read(struct verb *v, const Pb__ReadDomains *req, const Pb__ReadDomainsResult **out)
{
    return verb_directory_call(v, rpc_domains(req, out));
}

static enum err ownerless_find(struct verb *v, const char *domain, const Pb__HostedDomain **out)
{
    const char *stored;
    TRY(verb_domain_find(v, domain, &stored));
    Pb__HostedDomain *found = arena_alloc(&v->arena, sizeof(*found));
    TRY_ALLOC(found);
    pb__hosted_domain__init(found);
    found->name = (char *)(uintptr_t)stored;
    *out = found;
    return OK;
}

enum err verb_domain_owner(struct verb *v, const char *name, const Pb__HostedDomain **out)
{
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    const Pb__ReadDomainsResult *r;
    req.name = (char *)(uintptr_t)mail_address_domain(name);
    if (req.name[0] == '\0') { /* that asks for a page */
        return ERR_NOTFOUND;
    }
    enum err e = verb_domains_read(v, &req, &r);
    if (e == ERR_UNSUPPORTED) {
        return ownerless_find(v, req.name, out);
    }
    TRY(e);
    if (r->n_domains == 0) {
        return ERR_NOTFOUND;
    }
    *out = r->domains[0];
    return OK;
}

enum err verb_tenant_domains(struct verb *v, uint64_t tenant, const char *after, uint32_t limit,
                             const Pb__ReadDomainsResult **out)
{
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    if (tenant == 0) { /* that asks for everybody's */
        return ERR_INVAL;
    }
    req.tenant = tenant;
    req.after = (char *)(uintptr_t)after;
    req.limit = limit;
    return verb_domains_read(v, &req, out);
}

/* Replaces *io, which is NULL at first, by a copy of the next page in `keep`. */
static enum err page_keep(struct verb *v, Pb__ReadDomains req, struct arena *keep, const Pb__ReadDomainsResult **io)
{
    const Pb__ReadDomainsResult *page;
    ProtobufCMessage *copy;
    SCOPED_BUF(packed, PAGE_BYTES_MAX);
    if (*io != NULL) {
        req.after = (*io)->next;
    }
    TRY(verb_domains_read(v, &req, &page));
    TRY(pb_pack(&page->base, &packed));
    arena_reset(keep);
    TRY(pb_unpack(&pb__read_domains_result__descriptor, buf_slice(&packed), keep, &copy));
    *io = (const Pb__ReadDomainsResult *)(const void *)copy;
    return OK;
}

enum err verb_domains_pages(struct verb *v, Pb__ReadDomains req, verb_domains_visit visit, void *user)
{
    const Pb__ReadDomainsResult *page = NULL;
    SCOPED_ARENA(keep, PAGE_BYTES_MAX);
    do {
        TRY(page_keep(v, req, &keep, &page));
        TRY(visit(v, page, user));
    } while (page->next[0] != '\0');
    return OK;
}

struct domain_visitor {
    verb_domain_visit visit;
    void *user;
};

static enum err page_domains_visit(struct verb *v, const Pb__ReadDomainsResult *page, void *visitor)
{
    const struct domain_visitor *each = visitor;
    for (size_t i = 0; i < page->n_domains; i++) {
        TRY(each->visit(v, page->domains[i], each->user));
    }
    return OK;
}

enum err verb_tenant_domains_visit(struct verb *v, uint64_t tenant, verb_domain_visit visit, void *user)
{
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    if (tenant == 0) { /* that asks for everybody's */
        return ERR_INVAL;
    }
    req.tenant = tenant;
    return verb_domains_pages(v, req, page_domains_visit, &(struct domain_visitor){visit, user});
}

bool verb_domain_inherits(const Pb__HostedDomain *domain, uint64_t tenant, uint64_t generation)
{
    return domain->tenant == tenant && (tenant != 0 || domain->generation == generation);
}
