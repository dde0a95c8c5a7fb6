#include "storage/node/requests/node_calls.h"

#include <string.h>

#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/forward.h"

#define ARENA_BYTES (2 * RPC_FRAME_BYTES_MAX)

/* Returns 0 if the request names no node. It also returns 0 for a malformed request, which its method will refuse. */
static uint64_t node_named(const struct rpc_request *r)
{
    const ProtobufCMessageDescriptor *type = method_info(r->head.method)->request;
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field_by_name(type, "node");
    ProtobufCMessage *m;
    uint64_t node;
    SCOPED_ARENA(arena, ARENA_BYTES);
    if (pb_unpack(type, r->meta, &arena, &m) != OK) {
        return 0;
    }
    memcpy(&node, (const char *)m + field->offset, sizeof(node));
    return node;
}

bool node_calls_pass_on(const struct cluster *c, struct rpc_request *r)
{
    if (!method_has(r->head.method, METHOD_TRAIT_FOR_NODE)) {
        return false;
    }
    struct node_id to = {node_named(r)};
    if (to.v == 0 || to.v == c->node->self.v) {
        return false;
    }
    if (!forward_request(c, r, to)) {
        rpc_request_reply(r, ERR_UNAVAILABLE, 0, slice_str(""), slice_str(""));
    }
    return true;
}
