#include "proto/rpc/client.h"

#include "proto/base/mem.h"
#include "proto/rpc/inproc.h"
#include "proto/rpc/transport/redial.h"

struct rpc_subscriber {
    struct rpc_subscriber_config cfg;
    struct rpc_redial *redial; /* NULL: inproc */
    struct inproc_port *port;
    struct inproc_subscriber inproc;
};

static void hint_deliver(struct rpc_subscriber *s, nng_msg *m)
{
    struct rpc_hint h;
    if (rpc_hint_decode(slice_make(nng_msg_body(m), nng_msg_len(m)), &h) == OK) {
        s->cfg.on_hint(s->cfg.user, &h);
    }
    nng_msg_free(m);
}

/* --- tcp and ipc --- */

static void link_up(void *user)
{
    struct rpc_subscriber *s = user;
    s->cfg.on_link(s->cfg.user, true);
}

static void subscriber_link_frame(void *user, uint64_t tag, nng_msg *m)
{
    (void)tag;
    hint_deliver(user, m);
}

static void subscriber_link_down(void *user)
{
    struct rpc_subscriber *s = user;
    s->cfg.on_link(s->cfg.user, false);
}

static const struct rpc_redial_ops subscriber_link_ops = {
    .on_up = link_up, .on_frame = subscriber_link_frame, .on_down = subscriber_link_down};

/* --- life --- */

static enum err subscriber_connect(struct rpc_subscriber *s, struct buf *why)
{
    if (rpc_url_is_inproc(s->cfg.url)) {
        TRY(inproc_port_get(s->cfg.url, &s->port));
        s->inproc.cfg = &s->cfg;
        inproc_port_subscribe(s->port, &s->inproc);
        return OK;
    }
    struct rpc_redial_config rc = {
        .kind = RPC_REDIAL_NNG_HINTS, .url = s->cfg.url, .ops = &subscriber_link_ops, .user = s, .tls = s->cfg.tls};
    return rpc_redial_open(&rc, &s->redial, why);
}

enum err rpc_subscriber_open(const struct rpc_subscriber_config *cfg, struct rpc_subscriber **out, struct buf *why)
{
    struct rpc_subscriber *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->cfg = *cfg;
    enum err e = subscriber_connect(s, why);
    if (e != OK) {
        mem_free(s);
        return e;
    }
    *out = s;
    return OK;
}

void rpc_subscriber_close(struct rpc_subscriber *s)
{
    if (s == NULL) {
        return;
    }
    if (s->redial != NULL) {
        rpc_redial_close(s->redial);
    } else {
        inproc_port_unsubscribe(s->port, &s->inproc);
        inproc_port_put(s->port);
    }
    mem_free(s);
}
