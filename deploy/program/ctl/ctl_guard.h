/* What the cluster knows of a client's address, for `client show` and `client forget`. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_GUARD_H
#define DEPLOY_PROGRAM_CTL_CTL_GUARD_H

#include "deploy/program/ctl/ctl.h"
#include "frontend/limits/networks.h"
#include "proto/rpc/guard.h"
#include "proto/schema/guard.pb-c.h"

/* False: the text is no IP address, and that was printed. */
MUST_CHECK bool ctl_guard_address(const char *verb, const char *text, struct network_address *out);
MUST_CHECK enum err ctl_guard_shard(struct ctl *c, uint64_t key, struct shard_id *out);
/* Until when the address is known good; 0: it is not. ERR_UNSUPPORTED: some node runs an older program. */
MUST_CHECK enum err ctl_guard_good_until(struct ctl *c, const struct network_address *a, uint64_t *out_ms);

#endif /* DEPLOY_PROGRAM_CTL_CTL_GUARD_H */
