#include "frontend/sieve_host/script_alias_domains.h"

#include "frontend/backend/main_address.h"
#include "frontend/mail/identity.h"
#include "frontend/sieve_host/script_slot.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"

struct script_alias_lookup {
    const struct script_alias_lookup *next;
    struct mail_address address;
    struct slice main_domain; /* Empty if the address stands for no user or alias. */
};

/* The domain is checked first, because one cached answer then serves all senders of another site. */
static enum err main_domain_look_up(struct backend *b, const char *owner, const char *address, struct arena *arena,
                                    struct slice *io)
{
    const char *name = NULL;
    bool ours = false;
    TRY(script_slot_expect(0));
    TRY(identity_domain_is_ours(b, owner, mail_address_split_str(address).domain, &ours));
    if (ours) {
        TRY(main_address_find(b, owner, slice_str(address), arena, &name));
    }
    if (name == NULL) {
        return OK;
    }
    return idn_to_ascii(arena, mail_address_split_str(name).domain, io);
}

static enum err alias_lookup_add(struct script_alias_domains *d, struct backend *b, const char *owner,
                                 const char *address, struct arena *arena)
{
    struct script_alias_lookup *lookup = arena_alloc(arena, sizeof(*lookup));
    TRY_ALLOC(lookup);
    *lookup = (struct script_alias_lookup){.next = d->lookups, .address = mail_address_split_str(address)};
    const enum err e = main_domain_look_up(b, owner, address, arena, &lookup->main_domain);
    if (e != ERR_INVAL) {
        TRY(e);
    }
    d->lookups = lookup;
    d->n_lookups++;
    return OK;
}

enum err script_alias_domains_follow(struct script_alias_domains *d, struct backend *b, const char *owner,
                                     struct slice local, struct slice domain, struct arena *arena, struct slice *out)
{
    const struct script_alias_lookup *found = d->lookups;
    while (found != NULL && !(slice_ieq(found->address.local, local) && slice_ieq(found->address.domain, domain))) {
        found = found->next;
    }
    if (found == NULL && d->n_lookups < SCRIPT_ALIAS_LOOKUPS_MAX && local.n <= MAIL_LOCAL_BYTES_MAX &&
        domain.n <= DOMAIN_BYTES_MAX) {
        const char *address = arena_printf(arena, "%.*s@%.*s", (int)local.n, (const char *)local.p, (int)domain.n,
                                           (const char *)domain.p);
        TRY_ALLOC(address);
        TRY(alias_lookup_add(d, b, owner, address, arena));
        found = d->lookups;
    }
    if (found == NULL || found->main_domain.n == 0) {
        return ERR_NOTFOUND;
    }
    *out = found->main_domain;
    return OK;
}
