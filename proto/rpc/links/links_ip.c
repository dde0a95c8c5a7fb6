/* Dials a node at its IP address while its name does not lead to it (address.h). The name and the address are tried
 * alternately until a connection lasts, since behind NAT or a proxy only the name leads to the node. Whoever else
 * answers at either refuses the hello. */
#include <string.h>

#include "proto/base/clock.h"
#include "proto/rpc/links/links_internal.h"

#define LASTING_MS 400    /* a peer that refuses the hello is up for a moment */
#define NAME_MS 6000      /* how long the name is tried: longer than a connect may take */
#define NAME_SHORT_MS 500 /* the same, once the node is known to be there */
#define IP_MS 1500

enum lane_state { LANE_ASLEEP, LANE_DOWN, LANE_NEW, LANE_LASTS };

static enum lane_state lane_state(struct links_out *o)
{
    uint64_t since_ms;
    const enum rpc_dial_state state = rpc_dial_state(o->dial, &since_ms);
    if (state != RPC_DIAL_UP) {
        return state == RPC_DIAL_ASLEEP ? LANE_ASLEEP : LANE_DOWN;
    }
    return clock_mono_ms(clock_system()) - since_ms < LASTING_MS ? LANE_NEW : LANE_LASTS;
}

static uint64_t switch_after_ms(const struct links_out *o)
{
    if (o->dialed_ip.text[0] != '\0') {
        return IP_MS;
    }
    return o->ip_is_fresh ? NAME_SHORT_MS : NAME_MS;
}

static void lane_tick(struct links_out *o, const char *ip_url, uint64_t now_ms)
{
    const enum lane_state state = lane_state(o);
    if (state == LANE_LASTS) {
        o->failing_since_ms = now_ms;
        o->ip_is_fresh = false;
    }
    if (state == LANE_ASLEEP) { /* on waking it tries the name briefly */
        o->failing_since_ms = now_ms;
        o->ip_is_fresh = true;
        if (o->dialed_ip.text[0] != '\0' && rpc_dial_switch(o->dial, o->node->address) == OK) {
            o->dialed_ip = (struct rpc_ip){""};
        }
    }
    if (state != LANE_DOWN || now_ms - o->failing_since_ms < switch_after_ms(o)) {
        return;
    }
    /* Without memory for the switch, the next tick tries again. */
    if (o->dialed_ip.text[0] == '\0' && rpc_dial_switch(o->dial, ip_url) == OK) {
        o->dialed_ip = o->node->ip;
        o->ip_is_fresh = false;
        o->failing_since_ms = now_ms;
    } else if (rpc_dial_switch(o->dial, o->node->address) == OK) {
        o->dialed_ip = (struct rpc_ip){""};
        o->failing_since_ms = now_ms;
    }
}

bool links_ip_tick(struct rpc_links *l)
{
    bool any = false;
    (void)pthread_mutex_lock(&l->mutex);
    const uint64_t now_ms = clock_mono_ms(clock_system());
    for (uint32_t i = 0; i < l->n_nodes; i++) {
        struct links_node *n = l->nodes[i];
        char url[RPC_IP_URL_BYTES];
        if (rpc_url_with_ip(n->address, &n->ip, url)) {
            lane_tick(&n->out[RPC_LANE_CONTROL], url, now_ms);
            lane_tick(&n->out[RPC_LANE_BULK], url, now_ms);
            any = true;
        }
    }
    (void)pthread_mutex_unlock(&l->mutex);
    return any;
}

void links_ip_set(struct links_node *n, const struct rpc_ip *ip)
{
    n->ip = *ip;
    for (int i = 0; i < RPC_LANES; i++) {
        n->out[i].ip_is_fresh = true;
    }
}

void links_ip_restart(struct links_node *n)
{
    for (int i = 0; i < RPC_LANES; i++) {
        n->out[i].dialed_ip = (struct rpc_ip){""};
        n->out[i].failing_since_ms = clock_mono_ms(clock_system());
    }
    if (!n->links->stopping) {
        rpc_poller_wake(&n->links->poller);
    }
}

void rpc_links_suggest_ip(struct rpc_links *l, struct node_id id, const struct rpc_ip *ip)
{
    (void)pthread_mutex_lock(&l->mutex);
    struct links_node *n = links_find(l, id);
    if (n != NULL && !l->stopping && n->in[RPC_LANE_CONTROL].conn == NULL && ip->text[0] != '\0' &&
        strcmp(ip->text, n->ip.text) != 0) {
        links_ip_set(n, ip);
        rpc_poller_wake(&l->poller);
    }
    (void)pthread_mutex_unlock(&l->mutex);
}

struct rpc_ip rpc_links_heard_ip(struct rpc_links *l, struct node_id id)
{
    struct rpc_ip ip = {""};
    (void)pthread_mutex_lock(&l->mutex);
    const struct links_node *n = links_find(l, id);
    if (n != NULL && n->in[RPC_LANE_CONTROL].conn != NULL) {
        ip = n->ip;
    }
    (void)pthread_mutex_unlock(&l->mutex);
    return ip;
}

struct rpc_ip rpc_links_dialed_ip(struct rpc_links *l, struct node_id id)
{
    struct rpc_ip ip = {""};
    (void)pthread_mutex_lock(&l->mutex);
    struct links_node *n = links_find(l, id);
    if (n != NULL && !l->stopping && lane_state(&n->out[RPC_LANE_CONTROL]) == LANE_LASTS) {
        ip = n->out[RPC_LANE_CONTROL].dialed_ip;
    }
    (void)pthread_mutex_unlock(&l->mutex);
    return ip;
}
