/* A domain's DNS records as results, and their lookup. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/zone/zone_check.h"
#include "deploy/config/config.h"

extern const struct verb_cell verb_zone_cells[];

/* verdict may be NULL. */
void verb_zone_row(struct verb *v, const struct zone_record *r, const struct zone_verdict *verdict);
/* Says the record as a line of a zone file (RFC 1035, 5.1), with an absolute name. */
MUST_CHECK enum err verb_zone_say(struct verb *v, const struct zone_record *r);

/* A client of the configuration's resolvers. Reports its failure. */
MUST_CHECK enum err verb_zone_dns_open(struct verb *v, const struct config *config, struct zone_dns *out);
/* Also of a zeroed one. */
void verb_zone_dns_close(struct zone_dns *dns);
