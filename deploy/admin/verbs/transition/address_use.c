#include "deploy/admin/verbs/transition/address_use.h"

#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/directory/names.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"
#include "storage/mailbox/key.h"

#define SCRATCH_BYTES (64 * 1024)

/* Returns true if the target has the address's local part, with or without a detail. */
static bool has_local_part(const struct detail_delimiters *delimiters, const char *target, const char *address)
{
    struct dir_name given;
    struct dir_name wanted;
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    if (dir_name_parse(&scratch, slice_str(target), &given) != OK ||
        dir_name_parse(&scratch, slice_str(address), &wanted) != OK) {
        return false;
    }
    return detail_local_has_name(delimiters, given.local, wanted.local);
}

/* Sets *out to whether a user or an alias has exactly this address. */
static enum err is_taken(struct verb *v, const char *address, bool *out)
{
    const Pb__ResolvedTarget *user = NULL;
    struct verb_targets targets;
    char *name;
    TRY(store_optional(verb_account_find(v, address, &user)));
    TRY(verb_name(v, address, &name));
    TRY(verb_alias_get(v, name, &targets));
    *out = user != NULL || targets.n > 0;
    return OK;
}

/* Combines the address's local part with another domain. */
static enum err address_in(struct verb *v, const char *address, const char *domain, const char **out)
{
    *out = arena_printf(&v->arena, "%.*s@%s", (int)mail_address_split_str(address).local.n, address, domain);
    if (*out == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

/* Sets *out to whether the domain is an alias domain that leads to the address by the address's local part. */
static enum err domain_leads_to(struct verb *v, const char *domain, const char *address, bool *out)
{
    struct verb_targets targets;
    const char *stored = NULL;
    const char *there;
    const char *reached;
    bool taken;
    *out = false;
    TRY(store_optional(verb_domain_find(v, domain, &stored)));
    if (stored == NULL) {
        return OK;
    }
    TRY(verb_alias_get_domain(v, stored, &targets));
    if (verb_targets_domain(&targets) == NULL) {
        return OK;
    }
    TRY(address_in(v, address, stored, &there));
    TRY(address_in(v, address, verb_targets_domain(&targets), &reached));
    TRY(is_taken(v, there, &taken));
    *out = !taken && verb_name_same(v, reached, address);
    return OK;
}

/* A target with a detail, or in an alias domain, does not stand for the address if it is another user's or alias's. */
enum err verb_target_stands_for(struct verb *v, const struct detail_delimiters *delimiters, const char *target,
                                const char *address, bool *out)
{
    const char *there;
    const Pb__ReadResolveResult *r;
    bool leads = true;
    bool taken;
    *out = has_local_part(delimiters, target, address);
    if (!*out || verb_name_same(v, target, address)) {
        return OK;
    }
    TRY(address_in(v, address, mail_address_domain(target), &there));
    if (!verb_name_same(v, there, address)) {
        TRY(domain_leads_to(v, mail_address_domain(target), address, &leads));
    }
    *out = leads;
    if (leads) {
        TRY(is_taken(v, target, &taken));
        TRY(verb_resolve(v, target, &r));
        *out = !taken && r->name_bytes <= mail_address_split_str(address).local.n;
    }
    return OK;
}

enum err verb_address_is_unused(struct verb *v, const char *address, bool *out)
{
    const Pb__ReadResolveResult *r;
    struct verb_targets catch_all = {.n = 0};
    bool taken = true;
    TRY(verb_resolve(v, address, &r));
    if (r->domain[0] != '\0') {
        TRY(is_taken(v, address, &taken));
        TRY(verb_alias_get_domain(v, r->domain, &catch_all));
    }
    const bool is_relayed = r->n_aliases == 0 && r->n_targets > 0 && r->targets[0]->relayed;
    *out = !taken && !is_relayed && verb_targets_domain(&catch_all) == NULL;
    return OK;
}

enum err verb_address_is_nobodys(struct verb *v, const char *address, bool *out)
{
    const Pb__ReadResolveResult *r;
    TRY(verb_resolve(v, address, &r));
    if (r->name_bytes > 0) {
        *out = false;
        return OK;
    }
    return verb_address_is_unused(v, address, out);
}
