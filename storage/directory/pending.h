/* The states of a domain that is ordered before DNS has proven it (DomainState in proto/schema/tenant.proto).
 *
 *     PENDING --OpDomainProve--> PROVEN
 *     PENDING --OpDomainProve with a claimant--> YIELDING --its removal--> GRANTED --OpDomainProve--> PROVEN
 *
 * The entry that begins a yielding adds a domain ASIDE for the same owner, and a verb renames the names into that. The
 * entry that removes the empty domain adds it for the claimant. So the claimant never has it with a name, a setting or
 * a token of the former owner's, and nobody else can add it in between. */
#pragma once

#include "storage/directory/tenants.h"

/* Other customers' mail to such a domain follows its MX records, and its keys sign nothing. */
static inline bool dir_state_is_unproven(Pb__DomainState state)
{
    return state != PB__DOMAIN_STATE__DOMAIN_PROVEN && state != PB__DOMAIN_STATE__DOMAIN_GRANTED;
}

/* Whether mail from all our other domains follows this domain's MX records. The flag takes effect with the proof. */
static inline bool dir_domain_follows_mx(const struct dir_domain *d)
{
    return d->follows_mx && !dir_state_is_unproven(d->proof.state);
}

/* Something is left to do for such a domain, so it is listed in DIRECTORY_PENDING. */
static inline bool dir_state_is_open(Pb__DomainState state)
{
    return state != PB__DOMAIN_STATE__DOMAIN_PROVEN && state != PB__DOMAIN_STATE__DOMAIN_ASIDE;
}

/* The name of the domain aside, in the arena; NULL without memory. Apply goes by it, so it never changes. */
char *dir_aside_name(struct arena *a, struct slice domain, uint32_t aside);
/* At the end of a yielding: the owner may change the domain aside again. Nothing happens if that is gone. */
MUST_CHECK enum err dir_aside_release(const struct store *s, struct arena *a, struct slice domain, uint32_t aside);
/* Whether any domain is listed in DIRECTORY_PENDING. */
MUST_CHECK enum err dir_pending_any(const struct store *s, bool *out);
