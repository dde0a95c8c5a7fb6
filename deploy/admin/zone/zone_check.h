/* Compares a record with DNS by what it means to other mail servers: another spelling, a stricter policy or further
 * senders are fine. */
#pragma once

#include "deploy/admin/zone/zone.h"
#include "deploy/admin/zone/zone_dns.h"

/* From the best to the worst. */
enum zone_status {
    ZONE_OK,
    ZONE_SKIPPED,  /* the record is left out */
    ZONE_OPTIONAL, /* not published, and mail works without it */
    ZONE_UNKNOWN,  /* DNS did not answer, or the answer does not tell */
    ZONE_MISSING,
    ZONE_WRONG
};

struct zone_verdict {
    enum zone_status status;
    struct phrase_buf why; /* printable ASCII; may be empty. With ZONE_OK it is a remark */
    char published[600];   /* the same: what DNS has of a wrong TXT, MX or SRV record, and of DMARC; it may be cut */
};

/* Only MX, SPF and MTA-STS records need the facts. */
struct zone_verdict zone_check(const struct zone_dns *dns, const struct zone_facts *facts, const struct zone_record *r);
const char *zone_status_name(enum zone_status status);
