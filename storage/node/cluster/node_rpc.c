#include "storage/node/cluster/node_rpc.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/cluster/peers.h"
#include "storage/node/node_config.h"

struct endpoint {
    char url[DIR_NODE_ADDRESS_BYTES_MAX + 1];
    struct rpc_client *client; /* NULL: there is none */
};

struct node_client {
    struct node_id id;
    struct endpoint by_name;
    struct endpoint by_ip;
    bool wrong; /* atomic: another node has answered */
};

struct node_rpc {
    const struct node_common *node;
    struct node_table *table;
    struct peers *peers;
    const struct rpc_tls *tls;
    char from[DIR_NODE_ADDRESS_BYTES_MAX + 1];
    pthread_rwlock_t lock;
    struct node_client at[DIR_NODES_ROWS_MAX];
    size_t n;
};

enum err node_rpc_open(const struct node_common *n, struct node_table *table, struct peers *peers,
                       const struct node_config *cfg, struct node_rpc **out)
{
    struct node_rpc *o = mem_zalloc(sizeof(*o));
    if (o == NULL) {
        return ERR_NOMEM;
    }
    o->node = n;
    o->table = table;
    o->peers = peers;
    o->tls = cfg->rpc_tls;
    if (cfg->peer_listen != NULL) {
        snprintf(o->from, sizeof(o->from), "%s", cfg->peer_listen);
    }
    pthread_rwlock_init(&o->lock, NULL);
    *out = o;
    return OK;
}

static void endpoint_close(const struct endpoint *e)
{
    if (e->client != NULL) {
        rpc_client_close(e->client);
    }
}

void node_rpc_close(struct node_rpc *o)
{
    if (o == NULL) {
        return;
    }
    for (size_t i = 0; i < o->n; i++) {
        endpoint_close(&o->at[i].by_name);
        endpoint_close(&o->at[i].by_ip);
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

/* url NULL: none. Only this thread changes a client, so it reads them without the lock. */
static void endpoint_set(struct node_rpc *o, struct node_id id, struct endpoint *to, const char *url)
{
    const struct endpoint old = *to;
    struct rpc_client *client = NULL;
    struct rpc_client_config cc = {.url = url,
                                   .from = o->from[0] == '\0' ? NULL : o->from,
                                   .inflight_max = 1024,
                                   .tls = o->tls,
                                   .between_nodes = true};
    SCOPED_BUF(why, 1024);
    enum err e = url == NULL ? OK : rpc_client_open(&cc, &client, &why);
    if (e != OK) {
        log_warn("others.dial", "a node's RPC address cannot be used", LOG_U64("node", id.v),
                 LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
        return;
    }
    snprintf(to->url, sizeof(to->url), "%s", url == NULL ? "" : url);
    pthread_rwlock_wrlock(&o->lock);
    to->client = client;
    pthread_rwlock_unlock(&o->lock);
    endpoint_close(&old);
}

/* NULL: there is no room. */
static struct node_client *node_client_add(struct node_rpc *o, struct node_id id)
{
    struct node_client *x = node_client_find(o, id);
    if (x == NULL && o->n < DIR_NODES_ROWS_MAX) {
        pthread_rwlock_wrlock(&o->lock);
        x = &o->at[o->n++];
        x->id = id;
        pthread_rwlock_unlock(&o->lock);
    }
    return x;
}

/* The link's hello has shown that the node is at that IP address. */
static void ip_follow(struct node_rpc *o, struct node_client *x, const struct node_table_row *row)
{
    char url[RPC_IP_URL_BYTES];
    const struct rpc_ip ip = peers_dialed_ip(o->peers, row->id);
    const bool wanted = rpc_url_same_host(row->rpc, row->peer) && rpc_url_with_ip(row->rpc, &ip, url);
    if (strcmp(x->by_ip.url, wanted ? url : "") != 0) {
        endpoint_set(o, row->id, &x->by_ip, wanted ? url : NULL);
    }
}

static void node_client_follow(struct node_rpc *o, const struct node_table_row *row)
{
    const bool callable = !row->removed && row->rpc[0] != '\0';
    struct node_client *x = callable ? node_client_add(o, row->id) : node_client_find(o, row->id);
    if (x == NULL) {
        return;
    }
    if (callable &&
        (__atomic_exchange_n(&x->wrong, false, __ATOMIC_RELAXED) || strcmp(x->by_name.url, row->rpc) != 0)) {
        endpoint_set(o, row->id, &x->by_name, row->rpc);
    }
    ip_follow(o, x, row);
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

void node_rpc_dial_again(struct node_rpc *o, struct node_id to)
{
    pthread_rwlock_rdlock(&o->lock);
    struct node_client *x = node_client_find(o, to);
    if (x != NULL) {
        __atomic_store_n(&x->wrong, true, __ATOMIC_RELAXED);
    }
    pthread_rwlock_unlock(&o->lock);
}

/* --- calls --- */

static bool is_connected(const struct endpoint *e)
{
    return e->client != NULL && rpc_client_connected(e->client);
}

bool node_rpc_name_fails(struct node_rpc *o, struct node_id to)
{
    pthread_rwlock_rdlock(&o->lock);
    const struct node_client *x = node_client_find(o, to);
    const bool fails = x != NULL && x->by_ip.client != NULL && !is_connected(&x->by_name);
    pthread_rwlock_unlock(&o->lock);
    return fails;
}

enum err node_rpc_send_to(struct node_rpc *o, struct node_id to, struct rpc_call *call)
{
    enum err e = ERR_UNAVAILABLE;
    pthread_rwlock_rdlock(&o->lock);
    const struct node_client *x = node_client_find(o, to);
    if (x != NULL && is_connected(&x->by_ip)) {
        e = rpc_client_send(x->by_ip.client, call);
    } else if (x != NULL && x->by_name.client != NULL) {
        e = rpc_client_send(x->by_name.client, call);
    }
    pthread_rwlock_unlock(&o->lock);
    return e;
}

static void call_done(struct rpc_call *call)
{
    (void)sem_post(call->user);
}

enum err node_rpc_call(struct node_rpc *o, struct node_id to, struct rpc_call *call)
{
    sem_t done;
    (void)sem_init(&done, 0, 0);
    call->done = call_done;
    call->user = &done;
    enum err e = node_rpc_send_to(o, to, call);
    while (e == OK && sem_wait(&done) != 0) {
        /* a signal came */
    }
    (void)sem_destroy(&done);
    TRY(e);
    return node_rpc_result(call);
}
