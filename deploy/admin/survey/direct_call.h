/* Calls to the node at one address, by a process that has no map of that node's cluster. All of them block. */
#pragma once

#include "proto/base/arena.h"
#include "proto/rpc/client.h"
#include "proto/rpc/method_call.h"
#include "proto/schema/read.pb-c.h"

#define DIRECT_MAP_BYTES ((size_t)4 << 20) /* of an arena for one map */
#define DIRECT_MESSAGE_BYTES (64 * 1024)   /* for any other request or reply */

/* Logs an address that cannot be used. by_ctl: the caller is ctl, which uses libnng; else it is a node. */
MUST_CHECK enum err direct_call_open(const char *url, const struct rpc_tls *tls, bool by_ctl, struct rpc_client **out);
/* The node passes it on to the shard's leader. Waits for two seconds at most. arena may be NULL if the call
 * discards its reply. */
MUST_CHECK enum err direct_call(struct rpc_client *c, uint32_t shard, struct method_call call, struct arena *arena);
/* The node's own map. Waits for a second at most. ERR_CORRUPT: the answer is neither a map nor that of a waiting node.
 */
MUST_CHECK enum err direct_call_map(struct rpc_client *c, const Pb__ReadMap *request, struct arena *arena,
                                    const Pb__ReadMapResult **out);
