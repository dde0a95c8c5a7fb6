/* The caller's domains, as storage takes them to limit a read of the queue or of the trace. */
#include <stdlib.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "storage/directory/directory.h"

#define SCOPE_NAMES_MAX 8000
#define SCOPE_BYTES_MAX (200 * 1024) /* it travels in each request */

static enum err scope_add(struct verb *v, const Pb__HostedDomain *domain, Pb__QueueScope *scope)
{
    struct dir_spellings spellings;
    TRY(dir_domain_spellings(&v->arena, slice_str(domain->name), &spellings));
    for (size_t i = 0; i < spellings.n; i++) {
        Pb__ScopeDomain listed = PB__SCOPE_DOMAIN__INIT;
        if (scope->n_domains == SCOPE_NAMES_MAX) {
            return ERR_LIMIT;
        }
        listed.name = arena_slice_str(&v->arena, spellings.list[i]);
        listed.since_ms = domain->since_ms;
        listed.pending = verb_domain_is_pending(domain);
        scope->domains[scope->n_domains] = arena_dup(&v->arena, &listed, sizeof(listed));
        if (listed.name == NULL || scope->domains[scope->n_domains++] == NULL) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

static enum err scope_fill(struct verb *v, Pb__QueueScope *scope)
{
    const struct verb_principal *who = verb_principal(v);
    const Pb__HostedDomain *domain;
    const char *after = "";
    if (who->role == ROLE_DOMAIN) {
        TRY(verb_domain_owner(v, who->scope, &domain));
        return scope_add(v, domain, scope);
    }
    while (who->role == ROLE_TENANT) {
        const Pb__ReadDomainsResult *page;
        TRY(verb_tenant_domains(v, who->tenant_id, after, 0, &page));
        for (size_t i = 0; i < page->n_domains; i++) {
            TRY(scope_add(v, page->domains[i], scope));
        }
        after = page->next;
        if (after[0] == '\0') {
            break;
        }
    }
    return OK;
}

static int scope_domains_compare(const void *a, const void *b)
{
    return strcmp((*(Pb__ScopeDomain *const *)a)->name, (*(Pb__ScopeDomain *const *)b)->name);
}

enum err verb_queue_scope(struct verb *v, Pb__QueueScope **out)
{
    if (!verb_is_scoped(v)) {
        *out = NULL;
        return OK;
    }
    TRY(verb_require(v, FEATURE_TRACE)); /* an older node would give everybody's mail */
    Pb__QueueScope *scope = arena_alloc(&v->arena, sizeof(*scope));
    Pb__ScopeDomain **domains = arena_calloc(&v->arena, SCOPE_NAMES_MAX, sizeof(Pb__ScopeDomain *));
    if (scope == NULL || domains == NULL) {
        return ERR_NOMEM;
    }
    pb__queue_scope__init(scope);
    scope->domains = domains;
    enum err e = scope_fill(v, scope);
    if (e == ERR_LIMIT || (e == OK && pb__queue_scope__get_packed_size(scope) > SCOPE_BYTES_MAX)) {
        return verb_fail(v, ERR_LIMIT, NULL,
                         "the tenant has too many domains for this; ask with a token of one domain");
    }
    TRY(e);
    qsort(domains, scope->n_domains, sizeof(Pb__ScopeDomain *), scope_domains_compare);
    *out = scope;
    return OK;
}
