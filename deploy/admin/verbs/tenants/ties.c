#include "deploy/admin/verbs/tenants/ties.h"

#include <stdio.h>

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/referrer_search.h"

struct parting {
    const char *domain; /* NULL: all of the keeper's */
    uint64_t keeper;
};

static enum err parting_has(struct verb *v, const struct parting *p, const char *address, bool *out)
{
    const char *theirs = arena_printf(&v->arena, "@%s", mail_address_domain(address));
    const char *own = arena_printf(&v->arena, "@%s", p->domain);
    if (theirs == NULL || own == NULL) {
        return ERR_NOMEM;
    }
    *out = mail_address_same(&v->arena, slice_str(theirs), slice_str(own));
    return OK;
}

/* ERR_NOTFOUND: the address is not in a domain of ours. */
static enum err keeper_owns(struct verb *v, const struct parting *p, const char *address, bool *out)
{
    const Pb__HostedDomain *d;
    TRY(verb_domain_owner(v, address, &d));
    *out = d->tenant == p->keeper;
    return OK;
}

static enum err alias_domain_refuse(struct verb *v, const char *alias)
{
    bool known;
    TRY(verb_in_scope(v, alias, &known));
    verb_code(v, "alias_domain");
    if (!known) {
        return verb_fail(v, ERR_EXISTS, "domain",
                         CODED("domain.alias_leads",
                               "an alias domain leads to this domain; ask your provider to remove that alias"));
    }
    return verb_fail(
        v, ERR_EXISTS, "domain",
        CODED("domain.has_alias_domain alias",
              "the alias domain %s leads to this domain; remove that alias first (see `domain alias --off`)"),
        alias + 1);
}

static enum err alias_domain_visit(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    const struct parting *p = user;
    bool leads = false;
    bool stays = false;
    if (verb_targets_domain(&(struct verb_targets){item->targets, item->n_targets}) == NULL) {
        return OK;
    }
    if (p->domain != NULL) {
        TRY(parting_has(v, p, item->targets[0], &leads));
    } else {
        TRY(store_optional(keeper_owns(v, p, item->targets[0], &leads)));
    }
    if (leads) {
        TRY(store_optional(keeper_owns(v, p, item->name, &stays)));
    }
    if (leads && !stays) {
        return alias_domain_refuse(v, item->name);
    }
    return OK;
}

enum err verb_ties_check(struct verb *v, const char *domain, uint64_t keeper)
{
    struct parting p = {domain, keeper};
    char text[DIR_ADDRESS_BYTES_MAX + 1];
    char *target = text;
    snprintf(text, sizeof(text), "@%s", domain);
    return verb_all_referrers_visit(v, (struct verb_texts){&target, 1}, alias_domain_visit, &p);
}

static enum err page_ties_check(struct verb *v, const Pb__ReadDomainsResult *page, void *parting)
{
    char *list[DIR_REFERRER_SEARCH_MAX];
    SCOPED_ARENA(texts, SIZE_MAX / 2);
    for (size_t i = 0; i < page->n_domains;) {
        struct verb_texts targets = {list, 0};
        for (; i < page->n_domains && targets.n < DIR_REFERRER_SEARCH_MAX; i++) {
            list[targets.n] = arena_printf(&texts, "@%s", page->domains[i]->name);
            if (list[targets.n++] == NULL) {
                return ERR_NOMEM;
            }
        }
        TRY(verb_all_referrers_visit(v, targets, alias_domain_visit, parting));
    }
    return OK;
}

enum err verb_ties_check_tenant(struct verb *v, uint64_t tenant)
{
    struct parting p = {NULL, tenant};
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    req.tenant = tenant;
    return verb_domains_pages(v, req, page_ties_check, &p);
}
