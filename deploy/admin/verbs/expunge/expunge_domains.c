#include "deploy/admin/verbs/expunge/expunge_domains.h"

#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/directory/tenant.h"

#define ALIAS_DOMAIN_STEPS_MAX 16

void expunge_domains_fini(struct expunge_domains *d)
{
    buf_fini(&d->searched);
    buf_fini(&d->others);
    arena_fini(&d->arena);
}

struct verb_texts expunge_domains_names(const struct buf *names)
{
    return (struct verb_texts){.list = (void *)(uintptr_t)buf_slice(names).p, .n = names->len / sizeof(char *)};
}

static enum err domain_name_append(struct expunge_domains *d, struct buf *names, const char *name)
{
    const char *copy = arena_strdup(&d->arena, name);
    TRY_ALLOC(copy);
    return buf_append(names, (const void *)&copy, sizeof(copy));
}

static enum err searched_domain_add(struct verb *v, const Pb__HostedDomain *domain, void *user)
{
    struct expunge_domains *d = user;
    (void)v;
    return domain_name_append(d, &d->searched, domain->name);
}

static enum err other_domain_add(struct verb *v, const Pb__HostedDomain *domain, void *user)
{
    struct expunge_domains *d = user;
    const struct verb_texts searched = expunge_domains_names(&d->searched);
    for (size_t i = 0; i < searched.n; i++) {
        if (strcmp(searched.list[i], domain->name) == 0) {
            return OK;
        }
    }
    if (domain->counts != NULL && domain->counts->users == 0) {
        return OK;
    }
    if (!verb_has_role(v, ROLE_TENANT)) {
        d->n_hidden++;
        return OK;
    }
    return domain_name_append(d, &d->others, domain->name);
}

/* The mail of an alias domain is stored in the mailboxes of the domain that it leads to. */
static enum err alias_domains_follow(struct verb *v, const Pb__HostedDomain *domain, struct expunge_domains *d)
{
    for (unsigned steps = 0; steps < ALIAS_DOMAIN_STEPS_MAX; steps++) {
        struct verb_targets targets = {.n = 0};
        bool in_scope;
        TRY(searched_domain_add(v, domain, d));
        TRY(verb_alias_get_domain(v, domain->name, &targets));
        const char *next = verb_targets_domain(&targets);
        if (next == NULL) {
            return OK;
        }
        const enum err e = verb_domain_owner(v, next, &domain);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        TRY(e);
        TRY(verb_in_scope(v, domain->name, &in_scope));
        if (!in_scope) {
            d->leads_outside = true;
            return OK;
        }
    }
    return OK;
}

enum err expunge_domains_read(struct verb *v, struct expunge_domains *out)
{
    const Pb__HostedDomain *domain;
    const Pb__Tenant *tenant;
    arena_init(&out->arena, SIZE_MAX / 2);
    buf_init(&out->searched, SIZE_MAX / 2);
    buf_init(&out->others, SIZE_MAX / 2);
    if (verb_given(v, "tenant")) {
        const char *name = verb_text(v, "tenant");
        TRY(verb_missing(v, verb_tenant_get(v, name, &tenant), name, VERB_NO_TENANT));
        return verb_tenant_domains_visit(v, tenant->id, searched_domain_add, out);
    }
    TRY(verb_missing(v, verb_domain_owner(v, verb_subject(v), &domain), verb_subject(v), VERB_NO_SUCH_DOMAIN));
    TRY(alias_domains_follow(v, domain, out));
    if (domain->tenant == 0) {
        return OK;
    }
    return verb_tenant_domains_visit(v, domain->tenant, other_domain_add, out);
}
