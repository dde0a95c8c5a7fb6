/* A tenant's claims of domains. Whoever can publish a claim's record in the domain's DNS controls the domain. */
#pragma once

#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/zone/zone_dns.h"
#include "storage/directory/directory.h"

#define VERB_CLAIMS_MAX 20 /* of one tenant */

#define VERB_CLAIM_TENANT_PARAM                                                                                        \
    {                                                                                                                  \
        "tenant", PARAM_TENANT, PARAM_OPTION,                                                                          \
            "Name of the tenant that claims the domain. A caller who acts for a tenant can omit this parameter.",      \
            .label = "TENANT"                                                                                          \
    }

/* The tenant of that parameter, or else the caller's. Reports its failure. */
MUST_CHECK enum err verb_claimant(struct verb *v, const Pb__Tenant **out);

/* The domain as DNS spells it. Reports that DNS can have no record for it. */
MUST_CHECK enum err verb_claim_domain(struct verb *v, const char *given, char out[DIR_DOMAIN_BYTES_MAX + 1]);

/* From here on domains are as DNS spells them. Results lie in the arena. */

/* *out is NULL if the tenant has none. */
MUST_CHECK enum err verb_claims_get(struct verb *v, const Pb__Tenant *tenant, const Pb__DomainClaims **out);
/* Finds the claim, or makes it. Reports that the tenant has too many. */
MUST_CHECK enum err verb_claim_open(struct verb *v, const Pb__Tenant *tenant, const char *domain,
                                    const Pb__DomainClaim **out, bool *out_new);
/* For a domain that the tenant, which may be 0, gets as a pending one: the token of its open claim, or a new one. */
MUST_CHECK enum err verb_claim_token(struct verb *v, uint64_t tenant, const char *domain, char **out);
/* ERR_NOTFOUND. */
MUST_CHECK enum err verb_claim_drop(struct verb *v, const Pb__Tenant *tenant, const char *domain);
/* Records that somebody has ordered a pending domain and has got no claim of it. That is a SETTING_CLAIMS without
 * claims, which is named after the domain and is removed with it. */
MUST_CHECK enum err verb_contest_add(struct verb *v, const char *domain);
MUST_CHECK enum err verb_contest_exists(struct verb *v, const char *domain, bool *out);
/* Whether DNS has the record with this token. The errors are those of dns_lookup. */
MUST_CHECK enum err verb_claim_look_up(const struct zone_dns *dns, const char *domain, const char *token,
                                       bool *out_found);

struct verb_claim_state {
    const char *tenant;
    const Pb__DomainClaim *claim; /* its token is empty if the domain was the tenant's before */
    bool checked;
    bool found;
    bool granted;
    bool pending; /* it stands for a pending domain of the tenant's */
};

extern const struct verb_cell verb_claim_cells[];
/* give: verb_row or verb_fields. */
MUST_CHECK enum err verb_claim_give(struct verb *v, const struct verb_claim_state *s,
                                    void (*give)(struct verb *, struct verb_value *, size_t));
