/* Asks DNS who gets a report. The record counts as it is when the report is sent. */
#pragma once

#include "frontend/report/report_address.h"
#include "frontend/verify/resolver.h"
#include "proto/schema/report.pb-c.h"

struct report_to {
    struct report_addresses addresses;
    size_t refused; /* addresses in other domains that have not agreed to get DMARC reports */
    size_t unknown; /* addresses of which DNS did not say that */
};

/* Blocks the fiber. Fails as dns_lookup does when the domain's own record cannot be had. */
MUST_CHECK enum err report_to_find(struct resolver *dns, const Pb__Report *head, struct arena *arena,
                                   struct report_to *out);
