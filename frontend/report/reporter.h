/* Sends the reports of days that have ended, while this frontend holds the lease for that. It runs on a thread of its
 * own. */
#pragma once

#include "frontend/dns/dns.h"
#include "frontend/report/report_queue.h"

struct reporter;

/* What it points to outlives the reporter. */
struct reporter_config {
    struct report_queue queue;
    struct dns_config dns;
    bool dmarc, tls; /* the kinds that are sent */
    uint64_t lease_ms;
};

/* Fails as dns_open does. */
MUST_CHECK enum err reporter_open(const struct reporter_config *cfg, struct reporter **out, struct buf *why);
/* Finishes the reports that storage is taking, and gives up the lease. NULL is fine. */
void reporter_close(struct reporter *r);
