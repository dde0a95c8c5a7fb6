/* Keeps this server from authenticating a forged From. A receiver's DMARC check passes if the envelope sender, or with
 * the null sender the EHLO name, is in the same organisation as From. So each queued message records the domains in
 * its From that have not authenticated it, and leaves with no identity that is aligned with one of them.
 *
 * These unproven authors are a Bloom filter of registered domains, which fits any number of them into
 * QueueMessage.unproven_authors. It is 0 if From is proven. A false match only changes a sender needlessly.
 *
 * Calls with a backend block the fiber, and fail as backend_call does. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/verify/verdict.h"

struct forgery_authors {
    uint64_t unproven;
    /* Unauthenticated domains elsewhere whose DMARC record is missing or unknown. Much honest mail is like that, so
     * they count as unproven only if one of this server's identities is aligned with them. */
    uint64_t foreign;
};

/* Finds the authors of a message from another server that have not authenticated it. */
MUST_CHECK enum err forgery_authors_of_incoming(struct backend *b, const struct verdicts *v, struct slice header,
                                                struct forgery_authors *out);
/* The unproven authors of a user's message whose From fields have an address that is none of the user's identities.
 * signing_domain is that of an identity in the same fields, or NULL. */
uint64_t forgery_authors_of_user(struct slice from, const char *user, const char *signing_domain);

/* Whether DMARC's relaxed alignment could match the domain with one of the authors. */
bool forgery_is_aligned(uint64_t unproven_authors, const char *domain);

/* Sets *out to whether the domain, or a parent of it, is hosted here. */
MUST_CHECK enum err forgery_domain_is_hosted(struct backend *b, const char *domain, bool *out);
/* Finds the domain for the SRS address of a message whose forwarder is aligned: a hosted domain to which the host
 * name belongs, or else the host name itself. *out points into the host name. ERR_NOTFOUND: that is aligned too. */
MUST_CHECK enum err forgery_find_host_domain(struct backend *b, uint64_t unproven_authors, const char *hostname,
                                             const char **out);
