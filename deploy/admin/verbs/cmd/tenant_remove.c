#include "deploy/admin/verbs/domains/remove.h"
#include "deploy/admin/verbs/tenants/ties.h"
#include "deploy/admin/verbs/tenants/write.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param tenant_remove_params[] = {
    {"tenant", PARAM_TENANT, PARAM_SUBJECT, "Name of the tenant."},
    {"recursive", PARAM_FLAG, PARAM_OPTION, "Also remove the tenant's domains, with all their users and mail."},
    {NULL},
};

static enum err suspend_edit(struct verb *v, Pb__Tenant *io)
{
    (void)v;
    io->suspended = true;
    if (io->id == 0) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err owned_domain_remove(struct verb *v, const Pb__HostedDomain *domain, void *progress)
{
    enum err e = verb_domain_empty(v, domain, progress);
    if (e == OK) {
        e = verb_domain_drop(v, domain);
    }
    if (e == ERR_NOTFOUND) { /* another run has removed it, or it has moved */
        return OK;
    }
    return e;
}

/* The tenant is suspended first, so that it makes nothing new meanwhile. */
static enum err tenant_empty(struct verb *v, uint64_t id, uint64_t users)
{
    bool made;
    TRY(verb_ties_check_tenant(v, id));
    TRY(verb_tenant_change(v, verb_text(v, "tenant"), suspend_edit, &made));
    struct verb_progress progress = verb_progress_begin(v, "users removed", users);
    enum err e = verb_tenant_domains_visit(v, id, owned_domain_remove, &progress);
    verb_progress_end(&progress);
    return e;
}

static enum err tenant_remove_run(struct verb *v)
{
    const Pb__Tenant *t;
    TRY(verb_tenant_get(v, verb_text(v, "tenant"), &t));
    TRY(verb_precondition(v, true, t->version));
    const uint64_t id = t->id;
    if (t->counts->domains > 0 && !verb_given(v, "recursive")) {
        verb_code(v, "has_domains");
        return ERR_NONEMPTY;
    }
    if (t->counts->domains > 0) {
        TRY(tenant_empty(v, id, t->counts->users));
    }
    return verb_tenant_remove(v, id);
}

VERB(tenant_remove) = {
    .name = "tenant remove",
    .group = GROUP_CUSTOMERS,
    .help = "remove a tenant and revoke its tokens; --recursive also removes its domains, users and mail",
    .params = tenant_remove_params,
    .missing = VERB_NO_TENANT,
    .errors = {{ERR_NONEMPTY,
                PHRASE("tenant.not_empty",
                       "the tenant still has domains; remove the domains first, or use `recursive` to remove "
                       "them with all their users and mail")}},
    .run = tenant_remove_run,
    .route = "DELETE /v1/tenants/{tenant}",
    .role = ROLE_PROVIDER,
    .traits = VERB_LONG,
};
