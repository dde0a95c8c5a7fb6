/* A domain with its owner and its main settings, as `domain show` and `domain set` give it. */
#pragma once

#include "deploy/admin/verbs/accounts/quota.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/domains/relayed.h"
#include "proto/schema/setting.pb-c.h"
#include "storage/directory/tenants.h"

#define VERB_DMARC_CHOICES "mark|quarantine|reject" /* in the order of Pb__Incoming__Policy */
#define VERB_DMARC_DEFAULT PB__INCOMING__POLICY__QUARANTINE

/* It holds its texts itself, and `hosted` points into it. Zeroed, it has the settings of a new domain. */
struct verb_domain_state {
    Pb__HostedDomain hosted;
    Pb__TenantCounts counts;
    char name[DIR_DOMAIN_BYTES_MAX + 1];
    char tenant[DIR_TENANT_NAME_BYTES_MAX + 1];
    char token[DIR_CLAIM_TOKEN_BYTES + 1];
    char alias_of[DIR_ADDRESS_BYTES_MAX + 1]; /* empty: it is no alias domain */
    struct verb_quota quota;
    Pb__Incoming__Policy dmarc;
    enum verb_relayed relayed;
};

/* In any spelling. ERR_NOTFOUND. */
MUST_CHECK enum err verb_domain_state_read(struct verb *v, const char *domain, struct verb_domain_state *out);
uint64_t verb_domain_version(const struct verb_domain_state *s);

/* Whether the run that has added the domain may have ended before its DKIM keys: it has no keys, no users and no
 * aliases, and is not relayed. The domain was read with its counts. */
MUST_CHECK enum err verb_domain_awaits_keys(struct verb *v, const Pb__HostedDomain *domain, bool *out);

extern const struct verb_cell verb_domain_cells[];
/* Gives those fields, and the version. */
MUST_CHECK enum err verb_domain_give(struct verb *v, const struct verb_domain_state *s);

/* Domains are as they are stored from here on. */
const char *verb_dmarc_name(Pb__Incoming__Policy policy);
MUST_CHECK enum err verb_dmarc_get(struct verb *v, const char *domain, Pb__Incoming__Policy *out);
MUST_CHECK enum err verb_dmarc_set(struct verb *v, const char *domain, Pb__Incoming__Policy policy);
MUST_CHECK enum err verb_default_quota_set(struct verb *v, const char *domain, struct verb_quota quota);
