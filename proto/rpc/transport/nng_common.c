#include "proto/rpc/transport/nng_common.h"

#include <string.h>

nng_msg *rpc_nng_msg(const struct rpc_head *h, struct slice meta, struct slice attach)
{
    nng_msg *m = NULL;
    if (nng_msg_alloc(&m, RPC_HEAD_BYTES + meta.n + attach.n) != 0) {
        return NULL;
    }
    uint8_t *p = nng_msg_body(m);
    rpc_head_encode(h, p);
    if (meta.n > 0) {
        memcpy(p + RPC_HEAD_BYTES, meta.p, meta.n);
    }
    if (attach.n > 0) {
        memcpy(p + RPC_HEAD_BYTES + meta.n, attach.p, attach.n);
    }
    return m;
}
