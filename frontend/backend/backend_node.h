/* Calls that are about one storage node, not about a shard. */
#pragma once

#include "frontend/backend/attempt.h"
#include "frontend/backend/backend.h"
#include "frontend/backend/nodes.h"

/* The map of the cluster. NULL for a backend that calls through a gateway. */
const struct nodes *backend_nodes(const struct backend *b);
/* How many account shards the cluster began with; 0: that is not known yet. */
uint32_t backend_first_shards(const struct backend *b);
/* The ids of the nodes that have answered and belong to the cluster. Returns their number. */
size_t backend_node_ids(const struct backend *b, uint64_t out[NODES_MAX]);

struct backend_node_request {
    uint64_t node;
    struct method_call call;
    uint32_t timeout_ms;
    uint64_t hint; /* of the request's head */
    const bool
        *cancel; /* when the fiber is woken and this is true, the call fails at once; the node may still run it */
};

/* As backend_call, but tried only once. ERR_NOTFOUND: the cluster has no such node. */
MUST_CHECK enum err backend_node_call(struct backend *b, const struct backend_node_request *req, struct arena *arena,
                                      struct backend_reply *out);

/* backend_node_call in two steps, so that a thread can call many nodes at once. After OK, backend_node_wait must
 * follow. The arena may be freed before that, but the variable for the reply must stay valid. */
MUST_CHECK enum err backend_node_send(struct backend *b, const struct backend_node_request *req, struct arena *arena,
                                      struct attempt *out);
MUST_CHECK enum err backend_node_wait(struct attempt *a, struct arena *arena, struct backend_reply *out);

/* Unpacks a message that has come in attachments. ERR_NOMEM, also if it is malformed. */
MUST_CHECK enum err backend_message_unpack(const ProtobufCMessageDescriptor *type, struct slice packed,
                                           struct arena *arena, ProtobufCMessage **out);
/* Copies a field of a reply into another arena, so that it can outlive the rest. */
MUST_CHECK enum err backend_message_copy(const ProtobufCMessage *message, struct arena *arena, ProtobufCMessage **out);
