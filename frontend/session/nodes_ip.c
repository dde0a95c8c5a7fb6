/* Reaches a node at its IP address while its name does not lead to it (proto/rpc/address.h). Other nodes say in their
 * maps where they hear it from. That address gets a slot of its own, which takes the row's calls once the right node
 * has answered there, and gives them back when the name works again. Refresh thread. */
#include <string.h>

#include "frontend/session/nodes_internal.h"
#include "proto/base/log.h"

#define KEEP_MS 500 /* a name, or one of the addresses that maps differ on, is tried for so long at least */

/* The row's node has answered there, and still does. */
static bool node_works(const struct node *n)
{
    return n->trusted && !n->circuit && rpc_client_connected(n->client);
}

/* NULL: there is none. */
static struct node *ip_slot_of(struct nodes *m, const struct node *named)
{
    for (unsigned i = 0; i < m->n_slots; i++) {
        struct node *n = &m->nodes[i];
        if (node_state(n) == NODE_LIVE && n->named == named) {
            return n;
        }
    }
    return NULL;
}

static struct rpc_ip ip_told(const Pb__ReadMapResult *map, uint64_t node)
{
    for (size_t i = 0; i < map->n_states; i++) {
        if (map->states[i]->node == node) {
            return rpc_ip_parse(map->states[i]->ip);
        }
    }
    return (struct rpc_ip){""};
}

static enum err ip_slot_open(struct nodes *m, struct node *named, const char *url, struct node **out)
{
    TRY(node_open(m, url, out, NULL));
    __atomic_store_n(&(*out)->named, named, __ATOMIC_RELAXED);
    (*out)->seed = false;
    __atomic_store_n(&(*out)->id, named->id, __ATOMIC_RELEASE);
    return OK;
}

void nodes_ip_absorb(struct nodes *m, struct node *named, const Pb__NodeRow *row, const Pb__ReadMapResult *map,
                     uint64_t now_ms)
{
    char url[RPC_IP_URL_BYTES];
    const struct rpc_ip ip = ip_told(map, row->node);
    if (node_works(named) || now_ms - named->opened_ms < KEEP_MS || !rpc_url_same_host(named->rpc, row->peer) ||
        !rpc_url_with_ip(named->rpc, &ip, url)) {
        return;
    }
    struct node *n = ip_slot_of(m, named);
    if (n != NULL && strcmp(n->rpc, url) != 0) {
        if (node_works(n) || now_ms - n->opened_ms < KEEP_MS) {
            return;
        }
        node_retire(n);
        n = NULL;
    }
    if (n == NULL && ip_slot_open(m, named, url, &n) != OK) {
        return; /* with the next map */
    }
    if (rpc_url_same_host(row->events, row->peer) && rpc_url_with_ip(row->events, &ip, url)) {
        enum err e = node_subscribe(n, url, NULL);
        (void)e; /* likewise */
    }
}

void nodes_ip_turn(struct node *n)
{
    struct node *named = n->named;
    const bool needed = node_state(named) == NODE_LIVE && named->listed && named->id == n->id && !node_works(named);
    const bool stands_in = needed && node_works(n);
    if (stands_in && !n->listed) {
        log_info("frontend.node_ip", "a node's name does not lead to it yet; it is called at its IP address",
                 LOG_U64("node", n->id), LOG_STR("rpc", named->rpc), LOG_STR("ip", n->rpc));
    }
    if (stands_in != n->listed) {
        __atomic_store_n(&n->listed, stands_in, __ATOMIC_RELEASE);
        nodes_route_shards(n->map);
    }
    if (!needed && __atomic_load_n(&n->users, __ATOMIC_SEQ_CST) == 0) {
        node_retire(n);
    }
}
