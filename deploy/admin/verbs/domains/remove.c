#include "deploy/admin/verbs/domains/remove.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/parallel.h"
#include "deploy/admin/verbs/users/remove.h"
#include "storage/mailbox/key.h"

#define REMOVAL_PAGE 200

static enum err user_step(struct verb *v, size_t i, void *items)
{
    struct verb_removal removal = {.erase = false};
    const char *name = ((Pb__DirectoryItem **)items)[i]->name;
    if (verb_is_scoped(v)) { /* it may have got a role or a hold since all were checked */
        TRY(verb_address_free_guard(v, NULL, name));
    }
    return store_optional(verb_user_remove(v, name, &removal));
}

static enum err alias_step(struct verb *v, size_t i, void *items)
{
    const char *name = ((Pb__DirectoryItem **)items)[i]->name;
    return store_optional(verb_alias_replace(v, name, &(struct verb_targets){.n = 0}, NULL));
}

/* The owner is read for each page, so a provider's removal takes no more than that page from a domain that has moved.
 */
static enum err first_page_read(struct verb *v, const Pb__HostedDomain *domain, Pb__ReadDirectoryList__What what,
                                const Pb__ReadDirectoryListResult **out)
{
    const Pb__HostedDomain *now;
    Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
    const Pb__ReadDirectoryListResult *reply = NULL;
    req.what = what;
    req.domain = domain->name;
    req.limit = REMOVAL_PAGE;
    req.no_targets = true;
    arena_reset(&v->arena);
    TRY(verb_directory_call(v, rpc_directory_list(&req, &reply)));
    TRY(verb_domain_owner(v, domain->name, &now));
    if (now->generation != domain->generation) {
        return ERR_NOTFOUND;
    }
    *out = reply;
    return OK;
}

/* progress may be NULL. */
static enum err names_remove(struct verb *v, const Pb__HostedDomain *domain, Pb__ReadDirectoryList__What what,
                             verb_step step, struct verb_progress *progress)
{
    const Pb__ReadDirectoryListResult *page;
    do {
        TRY(first_page_read(v, domain, what, &page));
        if (page->n_items > 0) {
            TRY(verb_parallel(v, VERB_CALLERS, page->n_items, step, page->items));
        }
        if (progress != NULL) {
            verb_progress_add(progress, page->n_items);
        }
    } while (page->more);
    return OK;
}

/* The users go first, so that their forwards are kept with them. */
enum err verb_domain_empty(struct verb *v, const Pb__HostedDomain *domain, struct verb_progress *progress)
{
    TRY(verb_addresses_free_guard(v, domain->name));
    TRY(names_remove(v, domain, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, user_step, progress));
    return names_remove(v, domain, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, alias_step, NULL);
}

enum err verb_domain_drop(struct verb *v, const Pb__HostedDomain *domain)
{
    Pb__DomainOwner owner = PB__DOMAIN_OWNER__INIT;
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    op.name = domain->name;
    op.remove = true;
    verb_audit(v, op.name, "hosted=yes", "");
    if (domain->tenant != 0) {
        owner.tenant = domain->tenant;
        op.owner = &owner;
        verb_audit_scope(v, domain->tenant_name, NULL);
    }
    return verb_directory_call(v, rpc_domain_set(&op));
}
