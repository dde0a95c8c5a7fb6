/* Metrics of the sites that had the most recipients in the last five minutes. One table of fixed size serves all relays
 * of the process; a site with little mail may lose its place in it. Any thread. */
#pragma once

#include <stdint.h>

#define RELAY_TOP_RESULTS 3

/* recipients: by QueueOutcome.Result. */
void relay_top_count(uint64_t site, const char *name, const uint32_t recipients[RELAY_TOP_RESULTS]);
/* Ages the counts and sets the metrics, at most once a second. */
void relay_top_tick(uint64_t now_ms);
