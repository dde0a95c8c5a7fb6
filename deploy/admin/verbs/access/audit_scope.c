#include "deploy/admin/verbs/access/audit_scope.h"

#include "deploy/admin/verbs/context/role.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"

static bool name_begins(const char *name, const char *const *words, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (strncmp(name, words[i], strlen(words[i])) == 0) {
            return true;
        }
    }
    return false;
}

/* The short forms of `set` verbs have no role, so the first word counts too. */
bool verb_audit_is_internal(const struct verb *v)
{
    static const char *const of_customers[] = {"tenant ", "domain ",   "dkim ",  "certificate ",  "user ",
                                               "alias ",  "identity ", "limit ", "share ",        "team ",
                                               "sender ", "sieve ",    "queue ", "account import"};
    static const char *const of_provider[] = {"domain login", "domain relay"};
    if (verb_is_scoped(v) || (v->def != NULL && v->def->role >= ROLE_TENANT)) {
        return false;
    }
    return !name_begins(v->name, of_customers, sizeof(of_customers) / sizeof(of_customers[0])) ||
           name_begins(v->name, of_provider, sizeof(of_provider) / sizeof(of_provider[0]));
}

/* A node's URL is no name. Its owner must not be looked up, since nodes are added while a restore refuses that. */
struct verb_audit_owner verb_audit_owner_of(const struct verb *v, const char *subject)
{
    const struct verb_principal *who = verb_principal(v);
    const bool is_name = mail_address_has_at(slice_str(subject)) || strchr(subject, '.') != NULL;
    if (is_name && subject[0] != '-' && strpbrk(mail_address_domain(subject), " /") == NULL) {
        return (struct verb_audit_owner){.name = subject};
    }
    if (who->role == ROLE_TENANT) {
        return (struct verb_audit_owner){.tenant = who->scope};
    }
    return (struct verb_audit_owner){.name = who->scope};
}

/* ERR_NOTFOUND leaves it to apply, since the write may add the domain. A customer's line never goes to another tenant,
 * whose domain it may have claimed. */
static enum err scope_of_domain(struct verb *v, const char *name, Pb__AuditScope *io)
{
    const Pb__HostedDomain *domain;
    if (strlen(mail_address_domain(name)) > DIR_DOMAIN_BYTES_MAX) {
        return OK;
    }
    enum err e = verb_domain_owner(v, name, &domain);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        io->domain = (char *)(uintptr_t)mail_address_domain(name);
        io->unresolved = true;
        return OK;
    }
    TRY(e);
    if (io->tenant == 0 || io->tenant == domain->tenant) {
        io->domain = domain->name;
        io->generation = domain->generation;
        io->tenant = domain->tenant;
        io->tenant_name = domain->tenant_name;
    }
    return OK;
}

static enum err scope_of_tenant(struct verb *v, const char *name, Pb__AuditScope *io)
{
    const Pb__Tenant *tenant;
    if (io->tenant != 0) {
        return OK;
    }
    io->tenant_name = (char *)(uintptr_t)name;
    enum err e = verb_tenant_get(v, name, &tenant);
    if (e == ERR_NOTFOUND) {
        io->unresolved = true;
        return OK;
    }
    TRY(e);
    io->tenant = tenant->id;
    return OK;
}

enum err verb_audit_scope_find(struct verb *v, struct verb_audit_owner owner, struct arena *arena, Pb__AuditScope **out)
{
    const struct verb_principal *who = verb_principal(v);
    Pb__AuditScope scope = PB__AUDIT_SCOPE__INIT;
    if (who->tenant_id != 0 && (owner.name != NULL || owner.tenant != NULL)) {
        scope.tenant = who->tenant_id;
        scope.tenant_name = (char *)(uintptr_t)who->tenant;
    }
    if (owner.name != NULL) {
        TRY(scope_of_domain(v, owner.name, &scope));
    } else if (owner.tenant != NULL) {
        TRY(scope_of_tenant(v, owner.tenant, &scope));
    }
    scope.domain = arena_strdup(arena, scope.domain);
    scope.tenant_name = arena_strdup(arena, scope.tenant_name);
    Pb__AuditScope *copy = arena_dup(arena, &scope, sizeof(scope));
    if (scope.domain == NULL || scope.tenant_name == NULL || copy == NULL) {
        return ERR_NOMEM;
    }
    *out = copy;
    return OK;
}
