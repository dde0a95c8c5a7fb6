/* Connections to gateways (gateway.h) that outlast the backends which use them, for a process that runs many verbs.
 * Calls go to one node for as long as it answers and knows who leads the directory. Then they go to the next, also
 * those that are under way. While none knows a leader, they go to one that answers. Any thread. */
#pragma once

#include "proto/rpc/client.h"

#define GATEWAYS_MAX 16

struct gateways;

/* urls: separated by commas; those behind GATEWAYS_MAX are not used. No node needs to run yet. tls outlives it, and may
 * be NULL. ERR_INVAL with the reason in why. */
MUST_CHECK enum err gateways_open(const char *urls, const struct rpc_tls *tls, struct gateways **out, struct buf *why);
/* From now on calls fail with ERR_SHUTDOWN. */
void gateways_cancel(struct gateways *g);
bool gateways_cancelled(const struct gateways *g);
/* After its backends. NULL is fine. */
void gateways_close(struct gateways *g);

/* For how long no node has been usable, or since the start; 0: one is. */
uint64_t gateways_outage_ms(const struct gateways *g);
/* Whether some node answers, with or without a leader. */
bool gateways_answer(const struct gateways *g);
/* As backend_level and backend_clock_ahead_ms. They are up to a second old. */
uint8_t gateways_level(const struct gateways *g);
int64_t gateways_clock_ahead_ms(const struct gateways *g);
/* The connections that are up. Returns their number. */
size_t gateways_connected(const struct gateways *g, struct rpc_client *out[GATEWAYS_MAX]);
/* The connection for a call. Blocks. ERR_UNAVAILABLE: none has come up by that monotonic time. */
MUST_CHECK enum err gateways_take(struct gateways *g, uint64_t until_ms, struct rpc_client **out);
