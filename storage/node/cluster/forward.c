#include "storage/node/cluster/forward.h"

#include "proto/base/mem.h"
#include "proto/rpc/method.h"
#include "storage/node/cluster/leaders.h"
#include "storage/node/cluster/maps.h"
#include "storage/node/cluster/node_rpc.h"

struct forwarded {
    struct rpc_call call;
    struct rpc_request *request;
    struct maps *maps; /* NULL: this node need not fetch what the request changes */
    struct node_id to;
};

enum err forward_call(const struct cluster *c, struct shard_id shard, struct rpc_call *call)
{
    struct node_id leader = leaders_get(c->leaders, shard, NULL);
    if (leader.v == 0 || leader.v == c->node->self.v) {
        return ERR_NOT_LEADER;
    }
    return node_rpc_send_to(c->rpc, leader, call);
}

static void forward_done(struct rpc_call *call)
{
    struct forwarded *f = call->user;
    if (f->maps != NULL && node_rpc_result(call) == OK) { /* so that the next ctl here shows the change */
        maps_expect_tables(f->maps, f->to);
    }
    rpc_request_reply(f->request, node_rpc_result(call), call->reply.head.hint, call->reply.meta, call->reply.attach);
    rpc_reply_fini(&call->reply);
    mem_free(f);
}

bool forward_request(const struct cluster *c, struct rpc_request *r, struct node_id to)
{
    uint64_t now = clock_mono_ms(c->node->clock);
    if (!r->head.forward || to.v == 0 || to.v == c->node->self.v || now >= r->deadline_ms) {
        return false;
    }
    struct forwarded *f = mem_zalloc(sizeof(*f));
    if (f == NULL) {
        return false;
    }
    f->request = r;
    f->to = to;
    if (r->head.shard.v == 0 && method_is_write(r->head.method) &&
        volume_leader(c->node->volume, r->head.shard).v == 0) {
        f->maps = c->maps;
    }
    f->call.head = r->head;
    f->call.head.forward = false;
    f->call.head.budget_ms = (uint32_t)(r->deadline_ms - now);
    f->call.timeout_ms = f->call.head.budget_ms;
    f->call.meta = r->meta;
    f->call.attach = r->attach;
    f->call.done = forward_done;
    f->call.user = f;
    if (node_rpc_send_to(c->rpc, to, &f->call) != OK) {
        mem_free(f);
        return false;
    }
    return true;
}

void forward_or_refuse(const struct cluster *c, struct rpc_request *r)
{
    struct node_id leader = leaders_get(c->leaders, r->head.shard, NULL);
    if (forward_request(c, r, leader)) {
        return;
    }
    bool other = leader.v != c->node->self.v; /* this one may be elected and not serve yet */
    rpc_request_reply(r, ERR_NOT_LEADER, other ? leader.v : 0, slice_str(""), slice_str(""));
}
