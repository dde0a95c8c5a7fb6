#include <string.h>

#include "proto/base/assert.h"
#include "proto/base/mem.h"
#include "proto/rpc/links/links_internal.h"

/* --- what we dial: on the dialer's thread --- */

static nng_msg *hello_make(void *user)
{
    struct links_out *o = user;
    o->to.v = __atomic_load_n(&o->node->id, __ATOMIC_ACQUIRE);
    struct rpc_links *l = o->node->links;
    uint8_t bytes[RPC_HELLO_BYTES_MAX];
    struct rpc_hello h = {.lane = (uint8_t)o->lane,
                          .cluster = l->cfg.cluster,
                          .from = l->cfg.self,
                          .to = o->to,
                          .epoch = __atomic_add_fetch(&l->epoch, 1, __ATOMIC_RELAXED),
                          .address = slice_str(l->cfg.address)};
    size_t n = rpc_hello_encode(&h, bytes);
    nng_msg *m = NULL;
    if (nng_msg_alloc(&m, n) != 0) {
        return NULL;
    }
    memcpy(nng_msg_body(m), bytes, n);
    return m;
}

static void peer_log(const struct links_out *o, bool up)
{
    const struct rpc_links_config *c = &o->node->links->cfg;
    if (o->lane == RPC_LANE_CONTROL && c->on_peer != NULL) {
        c->on_peer(c->user, o->to, up);
    }
}

static void out_up(void *user)
{
    peer_log(user, true);
}

static void out_down(void *user, bool was_up)
{
    if (was_up) {
        peer_log(user, false);
    }
}

static void out_frame(void *user, uint64_t tag, nng_msg *m)
{
    (void)user;
    (void)tag;
    nng_msg_free(m); /* the accepting side sends no frames */
}

static const struct rpc_dial_ops out_ops = {
    .first = hello_make, .on_up = out_up, .on_frame = out_frame, .on_down = out_down};

static enum err lanes_switch(struct links_node *n, const char *address)
{
    for (int i = 0; i < RPC_LANES; i++) {
        TRY(rpc_dial_switch(n->out[i].dial, address));
    }
    return OK;
}

enum err links_dial(struct links_node *n, const char *address)
{
    if (strcmp(n->address, address == NULL ? "" : address) == 0) {
        return OK;
    }
    enum err e = lanes_switch(n, address);
    links_ip_restart(n);
    n->address[0] = '\0';
    if (e != OK) {
        return e;
    }
    if (address != NULL) {
        memcpy(n->address, address, strlen(address) + 1);
    }
    return OK;
}

bool links_address_ok(const char *url)
{
    return rpc_url_is_tcp(url) && strlen(url) <= RPC_HELLO_ADDRESS_BYTES_MAX && rpc_socket_check(url) == 0;
}

/* --- the table --- */

/* Whether the place can be reused: nobody wants the node any more, and no connection or frame of it is left. */
static bool place_is_free(struct links_node *n)
{
    bool is_free = !n->told || n->address[0] == '\0';
    for (int i = 0; i < RPC_LANES; i++) {
        is_free = is_free && n->in[i].conn == NULL && n->in[i].unreleased == 0 &&
                  rpc_dial_state(n->out[i].dial, NULL) != RPC_DIAL_UP;
    }
    return is_free;
}

static enum err place_reuse(struct rpc_links *l, struct node_id id, struct links_node **out)
{
    for (uint32_t i = 0; i < RPC_LINKS_NODES_MAX; i++) {
        struct links_node *n = l->nodes[i];
        if (!place_is_free(n)) {
            continue;
        }
        TRY(links_dial(n, NULL));
        memset(n->in, 0, sizeof(n->in));
        n->told = false;
        n->ip = (struct rpc_ip){""};
        (void)pthread_mutex_lock(&n->out[RPC_LANE_CONTROL].mutex);
        (void)pthread_mutex_lock(&n->out[RPC_LANE_BULK].mutex);
        __atomic_store_n(&n->id, id.v, __ATOMIC_RELEASE);
        (void)pthread_mutex_unlock(&n->out[RPC_LANE_BULK].mutex);
        (void)pthread_mutex_unlock(&n->out[RPC_LANE_CONTROL].mutex);
        *out = n;
        return OK;
    }
    return ERR_LIMIT;
}

void links_node_stop(struct links_node *n)
{
    for (int i = 0; i < RPC_LANES; i++) {
        struct rpc_dial *dial = n->out[i].dial;
        (void)pthread_mutex_lock(&n->out[i].mutex);
        n->out[i].dial = NULL;
        (void)pthread_mutex_unlock(&n->out[i].mutex);
        rpc_dial_close(dial);
    }
}

void links_node_free(struct links_node *n)
{
    links_node_stop(n);
    for (int i = 0; i < RPC_LANES; i++) {
        ASSERT(n->in[i].unreleased == 0);
        (void)pthread_mutex_destroy(&n->out[i].mutex);
    }
    mem_free(n);
}

enum err links_find_or_add(struct rpc_links *l, struct node_id id, struct links_node **out)
{
    if ((*out = links_find(l, id)) != NULL) {
        return OK;
    }
    uint32_t at = l->n_nodes;
    if (at == RPC_LINKS_NODES_MAX) {
        return place_reuse(l, id, out);
    }
    struct links_node *n = mem_zalloc(sizeof(*n));
    TRY_ALLOC(n);
    n->links = l;
    n->id = id.v;
    bool whole = true;
    for (int i = 0; i < RPC_LANES; i++) {
        n->out[i].node = n;
        n->out[i].lane = (enum rpc_lane)i;
        (void)pthread_mutex_init(&n->out[i].mutex, NULL);
        whole = whole && rpc_dial_open(l->dialer, &out_ops, &n->out[i], &n->out[i].dial) == OK;
    }
    if (!whole) {
        links_node_free(n);
        return ERR_NOMEM;
    }
    l->nodes[at] = n;
    __atomic_store_n(&l->n_nodes, at + 1, __ATOMIC_RELEASE);
    *out = n;
    return OK;
}

enum err rpc_links_peer(struct rpc_links *l, struct node_id id, const char *address)
{
    if (id.v == 0 || id.v == l->cfg.self.v ||
        (address != NULL && (strlen(address) > RPC_HELLO_ADDRESS_BYTES_MAX || rpc_socket_check(address) != 0))) {
        return ERR_INVAL;
    }
    struct links_node *n = links_find(l, id);
    if (n == NULL && address == NULL) {
        return OK;
    }
    (void)pthread_mutex_lock(&l->mutex);
    enum err e = l->stopping ? ERR_CLOSED : links_find_or_add(l, id, &n);
    if (e == OK) {
        n->told = true;
        e = links_dial(n, address);
    }
    (void)pthread_mutex_unlock(&l->mutex);
    return e;
}

/* --- sending --- */

/* With the lane's mutex held: whether it still belongs to that node. */
static bool is_open(const struct links_out *o, struct node_id to)
{
    return o->dial != NULL && __atomic_load_n(&o->node->id, __ATOMIC_ACQUIRE) == to.v;
}

enum err rpc_links_send(struct rpc_links *l, struct node_id to, enum rpc_lane lane, struct slice bytes)
{
    struct links_node *n = links_find(l, to);
    if (bytes.n > RPC_LINKS_FRAME_BYTES_MAX) {
        return ERR_LIMIT;
    }
    if (n == NULL) {
        return ERR_NOTFOUND;
    }
    nng_msg *m = NULL;
    if (nng_msg_alloc(&m, bytes.n) != 0) {
        return ERR_NOMEM;
    }
    if (bytes.n > 0) {
        memcpy(nng_msg_body(m), bytes.p, bytes.n);
    }
    struct links_out *o = &n->out[lane];
    (void)pthread_mutex_lock(&o->mutex);
    enum err e = is_open(o, to) ? rpc_dial_send(o->dial, 0, m) : ERR_CLOSED;
    (void)pthread_mutex_unlock(&o->mutex);
    if (e != OK) {
        nng_msg_free(m);
    }
    return e;
}

/* Calls `before` (may be NULL) first. */
static enum rpc_dial_state control_state(struct rpc_links *l, struct node_id id,
                                         void (*before)(struct rpc_dial *, uint32_t))
{
    enum rpc_dial_state state = RPC_DIAL_ASLEEP;
    struct links_node *n = links_find(l, id);
    if (n == NULL) {
        return state;
    }
    struct links_out *o = &n->out[RPC_LANE_CONTROL];
    (void)pthread_mutex_lock(&o->mutex);
    if (is_open(o, id)) {
        if (before != NULL) {
            before(o->dial, 0);
        }
        state = rpc_dial_state(o->dial, NULL);
    }
    (void)pthread_mutex_unlock(&o->mutex);
    return state;
}

bool rpc_links_is_up(struct rpc_links *l, struct node_id id)
{
    return control_state(l, id, rpc_dial_use) == RPC_DIAL_UP;
}

bool rpc_links_is_down(struct rpc_links *l, struct node_id id)
{
    return control_state(l, id, NULL) == RPC_DIAL_DOWN;
}
