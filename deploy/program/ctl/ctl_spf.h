/* The servers from which a domain's mail reaches the world, by the configuration and the routes. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_SPF_H
#define DEPLOY_PROGRAM_CTL_CTL_SPF_H

#include "deploy/program/ctl/ctl_public.h"
#include "deploy/program/ctl/ctl_zone.h"

/* Sets the facts about SPF, from their domain and host. given: the terms of --spf, which stand for the smarthosts.
 * Those of public.spf stand for the host, too. ERR_LIMIT: too many for a record. What is wrong with relay.smarthost
 * goes to why. */
MUST_CHECK enum err ctl_spf_gather(struct ctl *c, const struct config *config, const struct ctl_public *profile,
                                   struct slice given, struct zone_facts *f, struct buf *why);

#endif /* DEPLOY_PROGRAM_CTL_CTL_SPF_H */
