/* One round of the search for the proofs of pending domains. It asks DNS for those that are due, proves them or lets
 * them yield, and finishes yieldings that were interrupted. */
#pragma once

#include "deploy/admin/verbs/quiet.h"
#include "deploy/config/config.h"
#include "frontend/dns/dns.h"
#include "proto/schema/tenant.pb-c.h"

struct verb_proofs {
    const struct config *config;
    struct dns *dns;
    uint64_t now_ms;    /* Unix time */
    uint64_t before_ms; /* of the last round; 0: all are due */

    /* Tells what was done with a domain. claimant: 0 for its owner. why: NULL, or the reason of a failure. */
    void (*tell)(const Pb__HostedDomain *domain, uint64_t claimant, const char *why);
};

/* Blocks. A failure with one domain is told, and the round goes on. */
MUST_CHECK enum err verb_proofs_round(struct verb_quiet *q, const struct verb_proofs *p);
