#include "deploy/admin/verbs/domains/remove.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/parallel.h"
#include "deploy/admin/verbs/tokens/created.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/users/remove.h"
#include "storage/mailbox/key.h"

#define REMOVAL_PAGE 200

static struct verb_transition domain_removal_of(const Pb__HostedDomain *domain)
{
    return (struct verb_transition){.kind = TRANSITION_DOMAIN_REMOVAL, .name = domain->name};
}

static enum err user_step(struct verb *v, size_t i, void *items)
{
    struct verb_removal removal = {.with_domain = true};
    const char *name = ((Pb__DirectoryItem **)items)[i]->name;
    verb_tokens_role_end_warn(v, name);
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
    struct verb_transition removal = domain_removal_of(domain);
    TRY(verb_transition_check(v, &removal));
    TRY(names_remove(v, domain, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, user_step, progress));
    return names_remove(v, domain, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, alias_step, NULL);
}

/* The rights for the domain must not end if the removal is going to fail. */
static enum err domain_empty_check(struct verb *v, const Pb__HostedDomain *domain)
{
    VERB_OWN_ARENA(v);
    const Pb__ReadDirectoryListResult *page;
    TRY(first_page_read(v, domain, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, &page));
    if (page->n_items == 0) {
        TRY(first_page_read(v, domain, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, &page));
    }
    if (page->n_items > 0) {
        return ERR_NONEMPTY;
    }
    return OK;
}

enum err verb_domain_drop(struct verb *v, const Pb__HostedDomain *domain)
{
    Pb__DomainOwner owner = PB__DOMAIN_OWNER__INIT;
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    struct verb_transition removal = domain_removal_of(domain);
    TRY(domain_empty_check(v, domain));
    TRY(verb_transition_check(v, &removal));
    TRY(verb_transition_begin(v, &removal));
    op.name = domain->name;
    op.remove = true;
    verb_audit(v, op.name, "hosted=yes", "");
    if (domain->tenant != 0) {
        owner.tenant = domain->tenant;
        op.owner = &owner;
        verb_audit_scope(v, domain->tenant_name, NULL);
    }
    TRY(verb_directory_call(v, rpc_domain_set(&op)));
    return verb_transition_finish(v, &removal);
}
