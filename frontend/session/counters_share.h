/* Makes counts hold for the whole cluster: twice a second a thread tells the counts that are due to their shards'
 * leaders, which answer with the sums of the other frontends. Without an answer the counts are this frontend's own. */
#ifndef FRONTEND_SESSION_COUNTERS_SHARE_H
#define FRONTEND_SESSION_COUNTERS_SHARE_H

#include "frontend/session/backend.h"
#include "frontend/session/counters.h"

#ifdef __cplusplus
extern "C" {
#endif

struct counters_share;

/* The backend and the counts outlive it. */
MUST_CHECK enum err counters_share_open(struct backend *b, struct counters *counters, struct counters_share **out);
/* Tells what is due once more. NULL is fine. */
void counters_share_close(struct counters_share *s);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SESSION_COUNTERS_SHARE_H */
