/* The caller's domains, as storage takes them to limit a read of the queue or of the trace. */
#include <stdlib.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "proto/mail/queue_forward.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"

#define SCOPE_NAMES_MAX 8000
#define SCOPE_BYTES_MAX (200 * 1024) /* it travels in each request */
#define SENDERS_DOMAINS_MAX 100      /* With more domains, the requests to all shards would outweigh their replies. */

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

static enum err scope_add_named(struct verb *v, const char *name, Pb__QueueScope *scope)
{
    const Pb__HostedDomain *domain;
    TRY(verb_domain_owner(v, name, &domain));
    return scope_add(v, domain, scope);
}

static enum err scope_add_tenant(struct verb *v, uint64_t tenant, Pb__QueueScope *scope)
{
    const char *after = "";
    do {
        const Pb__ReadDomainsResult *page;
        TRY(verb_tenant_domains(v, tenant, after, 0, &page));
        for (size_t i = 0; i < page->n_domains; i++) {
            TRY(scope_add(v, page->domains[i], scope));
        }
        after = page->next;
    } while (after[0] != '\0');
    if (pb__queue_scope__get_packed_size(scope) > SCOPE_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

/* The domains say only which aliases the user sees by their names, so the user's own will do. */
static enum err scope_add_user(struct verb *v, const struct verb_principal *who, Pb__QueueScope *scope)
{
    const Pb__ResolvedTarget *user;
    TRY(verb_require(v, FEATURE_TRACE_USERS)); /* an older node would give the mail of all these domains */
    TRY(verb_account_find(v, who->scope, &user));
    scope->account = user->account;
    scope->user = (char *)(uintptr_t)who->scope;
    if (who->tenant_id != 0) {
        const enum err e = scope_add_tenant(v, who->tenant_id, scope);
        if (e != ERR_LIMIT) {
            return e;
        }
    }
    scope->n_domains = 0;
    return scope_add_named(v, mail_address_domain(who->scope), scope);
}

static enum err scope_fill(struct verb *v, const struct verb_principal *who, Pb__QueueScope *scope)
{
    if (who->role == ROLE_USER) {
        return scope_add_user(v, who, scope);
    }
    if (who->role == ROLE_DOMAIN) {
        return scope_add_named(v, who->scope, scope);
    }
    if (who->role == ROLE_TENANT) {
        return scope_add_tenant(v, who->tenant_id, scope);
    }
    return OK;
}

static int scope_domains_compare(const void *a, const void *b)
{
    return strcmp((*(Pb__ScopeDomain *const *)a)->name, (*(Pb__ScopeDomain *const *)b)->name);
}

static enum err scope_new(struct verb *v, const struct verb_principal *who, Pb__QueueScope **out)
{
    Pb__QueueScope *scope = arena_alloc(&v->arena, sizeof(*scope));
    Pb__ScopeDomain **domains = arena_calloc(&v->arena, SCOPE_NAMES_MAX, sizeof(Pb__ScopeDomain *));
    if (scope == NULL || domains == NULL) {
        return ERR_NOMEM;
    }
    pb__queue_scope__init(scope);
    scope->domains = domains;
    enum err e = scope_fill(v, who, scope);
    if (e == ERR_LIMIT) {
        return verb_fail(
            v, ERR_LIMIT, NULL,
            CODED("queue.many_domains",
                  "the tenant has too many domains for this request; use a token whose scope is one domain"));
    }
    TRY(e);
    qsort(domains, scope->n_domains, sizeof(Pb__ScopeDomain *), scope_domains_compare);
    *out = scope;
    return OK;
}

enum err verb_queue_scope(struct verb *v, Pb__QueueScope **out)
{
    if (!verb_is_scoped(v)) {
        *out = NULL;
        return OK;
    }
    TRY(verb_require(v, FEATURE_TRACE)); /* an older node would give everybody's mail */
    return scope_new(v, verb_principal(v), out);
}

/* --- the parameter `tenant` --- */

enum err verb_queue_tenant_scope(struct verb *v, Pb__QueueScope **out)
{
    const char *tenant = verb_text(v, "tenant");
    const Pb__Tenant *t;
    TRY(verb_require(v, FEATURE_TENANT_HOLD)); /* An older node would ignore the filter, and select all mail. */
    TRY(verb_missing(v, verb_tenant_get(v, tenant, &t), tenant, VERB_NO_TENANT));
    struct verb_principal owner = {.role = ROLE_TENANT, .tenant_id = t->id};
    if (t->counts->domains > SENDERS_DOMAINS_MAX) {
        owner.role = ROLE_PROVIDER;
    }
    TRY(scope_new(v, &owner, out));
    (*out)->tenant = t->id;
    return OK;
}

struct tenant_domain {
    const char *name;
    bool is_owned;
};

/* Sets io->is_owned to whether the selected tenant owns the address's domain. The directory is queried only if the
 * domain differs from that of the previous call, which is rare because parcels are ordered by account. */
static enum err tenant_domain_ask(struct verb *v, const char *address, struct tenant_domain *io)
{
    const Pb__HostedDomain *owner = NULL;
    const char *domain = mail_address_domain(address);
    if (strcmp(domain, io->name) != 0) {
        TRY(store_optional(verb_domain_owner(v, domain, &owner)));
        *io = (struct tenant_domain){domain, owner != NULL && strcmp(owner->tenant_name, verb_text(v, "tenant")) == 0};
    }
    return OK;
}

enum err verb_queue_tenant_narrow(struct verb *v, const Pb__QueueFilter *filter, Pb__ReadQueueListResult *io)
{
    struct tenant_domain sender = {.name = ""};
    struct tenant_domain forwarder = {.name = ""};
    size_t kept = 0;
    if (filter->senders == NULL || filter->senders->n_domains > 0) {
        return OK;
    }
    for (size_t i = 0; i < io->n_items; i++) {
        const char *alias = queue_message_other_alias(io->items[i]->message);
        const bool asks_alias = filter->senders->with_forwards && alias[0] != '\0';
        TRY(tenant_domain_ask(v, io->items[i]->message->originator, &sender));
        if (asks_alias) {
            TRY(tenant_domain_ask(v, alias, &forwarder));
        }
        const bool by_id = filter->senders->with_forwards &&
                           queue_message_is_forwarded_by(io->items[i]->message, filter->senders->tenant);
        if (sender.is_owned || (asks_alias && forwarder.is_owned) || by_id) {
            io->items[kept++] = io->items[i];
        }
    }
    io->n_items = kept;
    return OK;
}
