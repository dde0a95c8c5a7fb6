/* The servers from which a domain's mail reaches the world, by the configuration and the routes. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_SPF_H
#define DEPLOY_PROGRAM_CTL_CTL_SPF_H

#include "deploy/program/ctl/ctl_zone.h"

/* Whether it is an SPF term that --check can verify: ip4, ip6, include, or a:HOST. */
bool ctl_spf_term_valid(struct slice text);
/* Sets spf_terms and spf_unknown, from the facts' domain and host. given: the operator's terms, which stand for the
 * smarthosts. ERR_LIMIT: too many for a record. What is wrong with relay.smarthost goes to why. */
MUST_CHECK enum err ctl_spf_gather(struct ctl *c, const struct config *config, struct slice given, struct zone_facts *f,
                                   struct buf *why);

#endif /* DEPLOY_PROGRAM_CTL_CTL_SPF_H */
