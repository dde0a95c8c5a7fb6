/* The servers from which a domain's mail reaches the world, by the configuration and the routes. */
#pragma once

#include "deploy/admin/verbs/domains/public.h"
#include "deploy/admin/verbs/domains/zone.h"

/* Sets the facts about SPF, from their domain and host. given: the terms of --spf, which stand for the smarthosts.
 * Those of public.spf stand for the host, too. ERR_LIMIT: too many for a record. What is wrong with relay.smarthost
 * goes to why. */
MUST_CHECK enum err verb_spf_gather(struct verb *v, const struct config *config, const struct public_values *profile,
                                    struct slice given, struct zone_facts *f, struct buf *why);
