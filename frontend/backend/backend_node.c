#include "frontend/backend/backend_node.h"

#include "frontend/backend/backend_internal.h"

static struct nodes *nodes_of(const struct backend *b)
{
    return b->nodes != NULL ? b->nodes : b->gateway.link.leaders;
}

size_t backend_node_ids(const struct backend *b, uint64_t out[NODES_MAX])
{
    if (nodes_of(b) == NULL) {
        return 0;
    }
    return nodes_ids(nodes_of(b), out);
}

enum err backend_node_send(struct backend *b, const struct backend_node_request *req, struct arena *arena,
                           struct attempt *out)
{
    *out = (struct attempt){
        .nodes = nodes_of(b), .may_be_slow = true, .cancel = req->cancel, .out_reply = req->call.out_reply};
    out->call.timeout_ms = req->timeout_ms;
    out->call.head = (struct rpc_head){.method = (uint16_t)req->call.method,
                                       .issue_ms = backend_wall_ms(b),
                                       .budget_ms = req->timeout_ms,
                                       .hint = req->hint};
    TRY(backend_request_pack(req->call.request, arena, &out->call.meta));
    TRY(nodes_take_node(out->nodes, req->node, &out->route));
    return attempt_send(out);
}

enum err backend_node_wait(struct attempt *a, struct arena *arena, struct backend_reply *out)
{
    memset(out, 0, sizeof(*out));
    enum err e = attempt_wait(a);
    return backend_reply_take(&a->call, e, arena, a->out_reply, out);
}

enum err backend_node_call(struct backend *b, const struct backend_node_request *req, struct arena *arena,
                           struct backend_reply *out)
{
    struct attempt a;
    memset(out, 0, sizeof(*out));
    TRY(backend_node_send(b, req, arena, &a));
    return backend_node_wait(&a, arena, out);
}
