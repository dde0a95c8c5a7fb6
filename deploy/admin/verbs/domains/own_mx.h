/* Decides whether a domain's MX records lead to this cluster. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/zone/zone.h"
#include "deploy/admin/zone/zone_dns.h"
#include "deploy/config/config.h"

/* The host names by which an MX record can name us. */
struct verb_own_mx {
    const char *hosts[ZONE_MX_MAX + 2];
    size_t n;
};

/* Collects public.mx, public.hostname and hostname. The names are allocated in `texts`. Reports its failure. */
MUST_CHECK enum err verb_own_mx_read(struct verb *v, const struct config *config, struct arena *texts,
                                     struct verb_own_mx *out);
/* Compares only names. A proof needs that, because other servers may share our addresses. */
bool verb_own_mx_is_named(const struct verb_own_mx *own, const struct dns_answer *mx);
/* Whether one of the domain's most preferred MX hosts has one of our names or addresses. Fails if DNS does. */
MUST_CHECK enum err verb_own_mx_is_first(const struct verb_own_mx *own, const struct zone_dns *dns, const char *domain,
                                         const struct dns_answer *mx, bool *out);
