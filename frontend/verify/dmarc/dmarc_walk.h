/* The DNS tree walk (RFC 9989, 4.10). Domains are spelled as in DNS, and those that are returned point into the one
 * that was given. Errors that are not named are those of dns_lookup, and worth another try. */
#pragma once

#include "frontend/verify/resolver.h"
#include "frontend/verify/verdict.h"

/* Sends the question for the domain's own record, and does not wait. */
void dmarc_walk_prefetch(struct resolver *dns, const char *domain);
/* The organisational domain. Blocks in DNS, for eight questions at most, which go out together. */
MUST_CHECK enum err dmarc_organisation(struct resolver *dns, const char *domain, const char **out);
/* The record that applies: the domain's own, else its organisation's, else its public suffix's. Blocks in DNS.
 * ERR_NOTFOUND: there is none. ERR_INVAL: it has no valid policy. */
MUST_CHECK enum err dmarc_discover(struct resolver *dns, const char *domain, struct arena *arena,
                                   struct dmarc_record *out);
