/* A domain's DNS records for commands: printed, and looked up. */
#ifndef DEPLOY_PROGRAM_VERBS_DOMAINS_ZONE_H
#define DEPLOY_PROGRAM_VERBS_DOMAINS_ZONE_H

#include "deploy/program/config.h"
#include "deploy/program/verbs/verb.h"
#include "deploy/program/zone/zone_check.h"

/* As a zone file has them (RFC 1035, 5.1). Names are absolute, and notes are comments. */
void verb_zone_print_record(const struct zone_record *r);
void verb_zone_print(const struct zone *z);
/* verdicts: one for each record, or NULL. */
void verb_zone_print_json(struct verb *v, const struct zone *z, const struct zone_verdict *verdicts);

/* A client of the configuration's resolvers. False: the reason was printed. */
MUST_CHECK bool verb_zone_dns_open(struct verb *v, const struct config *config, struct zone_dns *out);
/* Also of a zeroed one. */
void verb_zone_dns_close(struct zone_dns *dns);

#endif /* DEPLOY_PROGRAM_VERBS_DOMAINS_ZONE_H */
