#include "storage/node/cluster/node_rpc.h"

#include <pthread.h>
#include <stdio.h>

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/node_config.h"

#define RETIRED_MAX 64

struct node_client {
    struct node_id id;
    char rpc[DIR_NODE_ADDRESS_BYTES_MAX + 1];
    struct rpc_client *client;
};

struct node_rpc {
    const struct node_common *node;
    struct node_table *table;
    const struct rpc_tls *tls;
    char from[DIR_NODE_ADDRESS_BYTES_MAX + 1];
    pthread_rwlock_t lock;
    struct node_client at[DIR_NODES_ROWS_MAX];
    size_t n;
    struct rpc_client *retired[RETIRED_MAX]; /* of addresses that changed: calls may still be on their way */
    size_t n_retired;
};

enum err node_rpc_open(const struct node_common *n, struct node_table *table, const struct node_config *cfg,
                       struct node_rpc **out)
{
    struct node_rpc *o = mem_zalloc(sizeof(*o));
    if (o == NULL) {
        return ERR_NOMEM;
    }
    o->node = n;
    o->table = table;
    o->tls = cfg->rpc_tls;
    if (cfg->peer_listen != NULL) {
        snprintf(o->from, sizeof(o->from), "%s", cfg->peer_listen);
    }
    pthread_rwlock_init(&o->lock, NULL);
    *out = o;
    return OK;
}

void node_rpc_close(struct node_rpc *o)
{
    if (o == NULL) {
        return;
    }
    for (size_t i = 0; i < o->n; i++) {
        rpc_client_close(o->at[i].client);
    }
    for (size_t i = 0; i < o->n_retired; i++) {
        rpc_client_close(o->retired[i]);
    }
    pthread_rwlock_destroy(&o->lock);
    mem_free(o);
}

static struct node_client *node_client_find(struct node_rpc *o, struct node_id id)
{
    for (size_t i = 0; i < o->n; i++) {
        if (o->at[i].id.v == id.v) {
            return &o->at[i];
        }
    }
    return NULL;
}

/* --- the table --- */

static void node_client_set(struct node_rpc *o, const struct node_table_row *row, struct rpc_client *client)
{
    pthread_rwlock_wrlock(&o->lock);
    struct node_client *x = node_client_find(o, row->id);
    if (x == NULL) {
        x = &o->at[o->n++];
    } else {
        o->retired[o->n_retired++] = x->client;
    }
    x->id = row->id;
    memcpy(x->rpc, row->rpc, sizeof(x->rpc));
    x->client = client;
    pthread_rwlock_unlock(&o->lock);
}

static bool wants_client(const struct node_rpc *o, const struct node_table_row *row, const struct node_client *known)
{
    if (row->removed || row->rpc[0] == '\0') {
        return false;
    }
    if (known == NULL) {
        return o->n < DIR_NODES_ROWS_MAX;
    }
    return strcmp(known->rpc, row->rpc) != 0 && o->n_retired < RETIRED_MAX;
}

static void node_client_follow(struct node_rpc *o, const struct node_table_row *row)
{
    struct rpc_client *client;
    if (!wants_client(o, row, node_client_find(o, row->id))) { /* without the lock: only this thread changes the list */
        return;
    }
    struct rpc_client_config cc = {.url = row->rpc,
                                   .from = o->from[0] == '\0' ? NULL : o->from,
                                   .inflight_max = 1024,
                                   .tls = o->tls,
                                   .between_nodes = true};
    SCOPED_BUF(why, 1024);
    enum err e = rpc_client_open(&cc, &client, &why);
    if (e != OK) {
        log_warn("others.dial", "a node's RPC address cannot be used", LOG_U64("node", row->id.v),
                 LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
        return;
    }
    node_client_set(o, row, client);
}

void node_rpc_follow_table(struct node_rpc *o)
{
    struct node_table_row rows[DIR_NODES_ROWS_MAX];
    size_t n = node_table_list(o->table, rows, DIR_NODES_ROWS_MAX);
    for (size_t i = 0; i < n; i++) {
        if (rows[i].id.v != o->node->self.v) {
            node_client_follow(o, &rows[i]);
        }
    }
}

/* --- calls --- */

static struct rpc_client *client_of(struct node_rpc *o, struct node_id to)
{
    pthread_rwlock_rdlock(&o->lock);
    struct node_client *x = node_client_find(o, to);
    struct rpc_client *client = x == NULL ? NULL : x->client; /* open until node_rpc_close */
    pthread_rwlock_unlock(&o->lock);
    return client;
}

enum err node_rpc_send_to(struct node_rpc *o, struct node_id to, struct rpc_call *call)
{
    struct rpc_client *client = client_of(o, to);
    if (client == NULL) {
        return ERR_UNAVAILABLE;
    }
    return rpc_client_send(client, call);
}
