/* What the cluster knows of a client's address, for `client show` and `client forget`. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/base/networks.h"
#include "proto/mail/abuse.h"
#include "proto/schema/abuse.pb-c.h"

/* One: "ip". */
extern const struct verb_param verb_client_params[];
/* Its value. Refuses the request if that is no IP address. */
MUST_CHECK enum err verb_client_address(struct verb *v, struct network_address *out);
/* The shard that keeps the records and counters of this key. */
MUST_CHECK enum err verb_client_shard(struct verb *v, uint64_t key, struct shard_id *out);
/* Until when the address is allowlisted; 0: it is not. ERR_UNSUPPORTED: some node runs an older program. */
MUST_CHECK enum err verb_client_allowlisted_until(struct verb *v, const struct network_address *a, uint64_t *out_ms);
