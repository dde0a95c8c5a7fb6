/* Which addresses a webhook may reach, and when a failed event is tried again. Pure. */
#pragma once

#include "frontend/dns/endpoint.h"
#include "proto/base/networks.h"

/* The operator's networks, and with TLS also public addresses. */
bool webhook_may_reach(const struct networks *allowed, const struct ip *ip, bool tls);
/* The pause after that many failed attempts, which is 1 at least. 0: the pauses so far have reached total_ms, so the
 * event is given up. Time in which nobody has tried does not count. */
uint32_t webhook_retry_ms(uint32_t attempts, uint64_t total_ms);

/* Whether this HTTP status asks the sender to slow down, so that the whole webhook pauses. */
bool webhook_is_overloaded(uint32_t status);
/* The length of that pause. pauses: the number of earlier ones since the last success. retry_after_ms may be 0. */
uint32_t webhook_pause_ms(uint32_t pauses, uint64_t retry_after_ms);
/* Lengthens a pause by up to a tenth, so that events which failed together are not retried together. */
uint32_t webhook_jitter_ms(uint32_t pause_ms, uint64_t random);
