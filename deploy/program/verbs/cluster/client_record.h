/* What the cluster knows of a client's address, for `client show` and `client forget`. */
#ifndef DEPLOY_PROGRAM_VERBS_CLUSTER_CLIENT_RECORD_H
#define DEPLOY_PROGRAM_VERBS_CLUSTER_CLIENT_RECORD_H

#include "deploy/program/verbs/verb.h"
#include "frontend/limits/networks.h"
#include "proto/rpc/abuse.h"
#include "proto/schema/abuse.pb-c.h"

/* False: the text is no IP address, and that was printed. */
MUST_CHECK bool verb_guard_address(const char *command, const char *text, struct network_address *out);
MUST_CHECK enum err verb_client_shard(struct verb *v, uint64_t key, struct shard_id *out);
/* Until when the address is known good; 0: it is not. ERR_UNSUPPORTED: some node runs an older program. */
MUST_CHECK enum err verb_client_allowlisted_until(struct verb *v, const struct network_address *a, uint64_t *out_ms);

#endif /* DEPLOY_PROGRAM_VERBS_CLUSTER_CLIENT_RECORD_H */
