/* What TLS reports (RFC 8460) say of a domain before any connection is made. */
#pragma once

#include "frontend/backend/report_counter.h"
#include "frontend/route/route_hops.h"

/* Gives the servers the texts of their policies, in the arena, if the domain asks for reports. ERR_NOMEM. */
MUST_CHECK enum err route_report_describe(struct route_servers *servers, struct slice sts_policy, struct arena *arena);
/* Counts what is wrong with the policies, once for each look-up. Any thread. */
void route_report_count_failures(struct route_servers *servers, const char *domain, struct report_counter *counter);
