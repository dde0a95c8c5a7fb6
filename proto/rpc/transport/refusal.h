/* Log lines about peers that we refuse. Each struct logs at most one a second, so that attackers cannot fill the disk.
 * Not thread-safe. */
#pragma once

#include <stdint.h>

struct rpc_refusal {
    uint64_t next_ms;  /* monotonic */
    uint64_t unlogged; /* since the last line */
};

/* event: the stable id; url: where we listen, or what we dial; from: the caller's address, or "". */
void rpc_refusal_log(struct rpc_refusal *r, const char *event, const char *url, const char *from, const char *why);
