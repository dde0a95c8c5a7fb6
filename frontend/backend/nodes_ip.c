/* Reaches a node at its IP address while its name does not lead to it (proto/rpc/transport/address.h). Other nodes say
 * in their maps where they hear it from. That address gets a slot of its own, which takes the row's calls once the
 * right node has answered there, and gives them back when the name works again. Refresh thread. */
#include <string.h>

#include "frontend/backend/nodes_internal.h"
#include "proto/base/log.h"

#define KEEP_MS 500 /* a name, or one of the addresses that maps differ on, is tried for so long at least */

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

static enum err ip_slot_open(struct nodes *m, struct node *named, const char *url, struct node **out)
{
    TRY(node_open(m, url, out, NULL));
    __atomic_store_n(&(*out)->named, named, __ATOMIC_RELAXED);
    (*out)->seed = false;
    __atomic_store_n(&(*out)->id, named->id, __ATOMIC_RELEASE);
    return OK;
}

void nodes_ip_absorb(struct nodes *m, struct node *named, const Pb__NodeRow *row, uint64_t now_ms)
{
    char url[RPC_IP_URL_BYTES];
    const struct rpc_ip ip = named->ip;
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
        return; /* a second later */
    }
    if (rpc_url_same_host(row->events, row->peer) && rpc_url_with_ip(row->events, &ip, url)) {
        enum err e = node_subscribe(n, url, NULL);
        (void)e; /* likewise */
    }
}

void nodes_ip_rotate(struct node *n)
{
    struct node *named = n->named;
    const bool needed = node_state(named) == NODE_LIVE && named->listed && named->id == n->id && !node_works(named);
    const bool stands_in = needed && node_works(n);
    const bool stood_in = n->listed;
    if (stands_in && !n->listed) {
        if (!n->map->cfg.of_gateway) {
            log_info("frontend.node_ip",
                     "a storage node is not reachable by its name yet; using its IP address instead",
                     LOG_U64("node", n->id), LOG_STR("rpc", named->rpc), LOG_STR("ip", n->rpc));
        }
        /* In this order the node always has a slot. */
        __atomic_store_n(&n->listed, true, __ATOMIC_RELEASE);
        __atomic_store_n(&named->covered, true, __ATOMIC_RELEASE);
    } else if (!stands_in && n->listed) {
        __atomic_store_n(&named->covered, named->covered && named->id != n->id, __ATOMIC_RELEASE);
        __atomic_store_n(&n->listed, false, __ATOMIC_RELEASE);
    }
    n->map->slots_changed = n->map->slots_changed || stands_in != stood_in;
    if (!needed && __atomic_load_n(&n->users, __ATOMIC_SEQ_CST) == 0) {
        node_retire(n);
    }
}
