/* Shares counts across the cluster: twice a second a thread sends the counts that are due to their shards' leaders,
 * which answer with the sums of the other frontends. Without an answer the counts are this frontend's own. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/limits/counters.h"

struct counters_share;

/* The backend and the counts outlive it. */
MUST_CHECK enum err counters_share_open(struct backend *b, struct counters *counters, struct counters_share **out);
/* Tells what is due once more. NULL is fine. */
void counters_share_close(struct counters_share *s);
