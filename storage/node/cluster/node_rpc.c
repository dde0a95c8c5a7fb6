#include "storage/node/cluster/node_rpc.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/rpc/transport/dialer.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/cluster/peers.h"
#include "storage/node/local/node_config.h"

#define INFLIGHT_MAX 1024
#define CLIENTS_MAX (DIR_NODES_ROWS_MAX + 1) /* the table's, and one that was learnt */

struct endpoint {
    char url[DIR_NODE_ADDRESS_BYTES_MAX + 1]; /* empty: there is none */
    struct rpc_client *client;                /* NULL: not used yet */
};

struct node_client {
    struct node_id id;
    struct endpoint by_name;
    struct endpoint by_ip;
    bool same_host; /* its peer address has the name of its RPC address */
    bool wrong;     /* another node has answered */
};

/* Only the cluster's thread changes the list and the urls, so it reads them without the lock. */
struct node_rpc {
    const struct node_common *node;
    struct node_table *table;
    struct peers *peers;
    struct rpc_dialer *dialer;
    char from[DIR_NODE_ADDRESS_BYTES_MAX + 1];
    uint64_t generation; /* of the table */
    pthread_rwlock_t lock;
    struct node_client *at[CLIENTS_MAX]; /* ascending by id */
    size_t n;
};

enum err node_rpc_open(const struct node_common *n, struct node_table *table, struct peers *peers,
                       const struct node_config *cfg, struct node_rpc **out)
{
    struct node_rpc *o = mem_zalloc(sizeof(*o));
    TRY_ALLOC(o);
    o->node = n;
    o->table = table;
    o->peers = peers;
    if (cfg->peer_listen != NULL) {
        snprintf(o->from, sizeof(o->from), "%s", cfg->peer_listen);
    }
    const struct rpc_dialer_config dc = {.tls = cfg->rpc_tls, .from = o->from[0] == '\0' ? NULL : o->from};
    if (rpc_dialer_open(&dc, &o->dialer) != OK) {
        mem_free(o);
        return ERR_NOMEM;
    }
    pthread_rwlock_init(&o->lock, NULL);
    *out = o;
    return OK;
}

static void node_client_free(struct node_client *x)
{
    rpc_client_close(x->by_name.client);
    rpc_client_close(x->by_ip.client);
    mem_free(x);
}

void node_rpc_close(struct node_rpc *o)
{
    if (o == NULL) {
        return;
    }
    for (size_t i = 0; i < o->n; i++) {
        node_client_free(o->at[i]);
    }
    rpc_dialer_close(o->dialer);
    pthread_rwlock_destroy(&o->lock);
    mem_free(o);
}

static size_t node_client_seek(const struct node_rpc *o, struct node_id id)
{
    size_t low = 0;
    size_t high = o->n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (o->at[middle]->id.v < id.v) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct node_client *node_client_find(const struct node_rpc *o, struct node_id id)
{
    const size_t i = node_client_seek(o, id);
    if (i < o->n && o->at[i]->id.v == id.v) {
        return o->at[i];
    }
    return NULL;
}

/* With the lock held for writing. */
static enum err endpoint_open(const struct node_rpc *o, struct endpoint *e)
{
    const struct rpc_client_config cc = {
        .url = e->url, .inflight_max = INFLIGHT_MAX, .between_nodes = true, .dialer = o->dialer};
    if (e->client != NULL) {
        return OK;
    }
    return rpc_client_open(&cc, &e->client, NULL);
}

/* --- the table --- */

/* Ends the connection, and fails its calls. */
static void endpoint_set(struct node_rpc *o, struct endpoint *e, const char *url)
{
    pthread_rwlock_wrlock(&o->lock);
    struct rpc_client *old = e->client;
    e->client = NULL;
    if (url != e->url) {
        snprintf(e->url, sizeof(e->url), "%s", url);
    }
    pthread_rwlock_unlock(&o->lock);
    rpc_client_close(old);
}

static void node_client_remove(struct node_rpc *o, size_t i)
{
    struct node_client *x = o->at[i];
    pthread_rwlock_wrlock(&o->lock);
    o->n--;
    memmove(&o->at[i], &o->at[i + 1], (o->n - i) * sizeof(struct node_client *));
    pthread_rwlock_unlock(&o->lock);
    node_client_free(x);
}

/* NULL: there is no room. */
static struct node_client *node_client_set(struct node_rpc *o, struct node_id id, const char *url)
{
    struct node_client *x = node_client_find(o, id);
    if (x == NULL && o->n < CLIENTS_MAX && (x = mem_zalloc(sizeof(*x))) != NULL) {
        const size_t i = node_client_seek(o, id);
        x->id = id;
        pthread_rwlock_wrlock(&o->lock);
        memmove(&o->at[i + 1], &o->at[i], (o->n - i) * sizeof(struct node_client *));
        o->at[i] = x;
        o->n++;
        pthread_rwlock_unlock(&o->lock);
    }
    if (x == NULL || strcmp(x->by_name.url, url) == 0) {
        return x;
    }
    if (!rpc_url_is_inproc(url) && rpc_socket_check(url) != 0) {
        log_warn("others.dial", "a node's RPC address cannot be used", LOG_U64("node", id.v), LOG_STR("why", url),
                 LOG_ERR(ERR_INVAL));
    }
    endpoint_set(o, &x->by_name, url);
    return x;
}

static bool is_callable(const struct node_rpc *o, const struct node_table_row *row)
{
    return !row->removed && row->rpc[0] != '\0' && row->id.v != o->node->self.v;
}

/* False: there was no memory for some node. */
static bool rows_follow(struct node_rpc *o)
{
    struct node_table_row row;
    bool whole = true;
    for (size_t i = o->n; i > 0; i--) {
        if (node_table_get(o->table, o->at[i - 1]->id, &row) != OK || !is_callable(o, &row)) {
            node_client_remove(o, i - 1);
        }
    }
    for (row.id.v = 0; node_table_next(o->table, &row);) {
        if (!is_callable(o, &row)) {
            continue;
        }
        struct node_client *x = node_client_set(o, row.id, row.rpc);
        if (x != NULL) {
            x->same_host = rpc_url_same_host(row.rpc, row.peer) && rpc_url_has_name(row.rpc);
        }
        whole = whole && x != NULL;
    }
    return whole;
}

/* The link's hello has shown that the node is at that IP address. Both are dialed, to see when the name works. */
static void ip_follow(struct node_rpc *o, struct node_client *x)
{
    char url[RPC_IP_URL_BYTES] = "";
    if (x->same_host) {
        const struct rpc_ip ip = peers_dialed_ip(o->peers, x->id);
        if (!rpc_url_with_ip(x->by_name.url, &ip, url)) {
            url[0] = '\0';
        }
    }
    if (strcmp(x->by_ip.url, url) != 0) {
        endpoint_set(o, &x->by_ip, url);
    }
    if (url[0] == '\0') {
        return;
    }
    pthread_rwlock_wrlock(&o->lock);
    if (endpoint_open(o, &x->by_ip) == OK && endpoint_open(o, &x->by_name) == OK) {
        rpc_client_use(x->by_ip.client);
        rpc_client_use(x->by_name.client);
    }
    pthread_rwlock_unlock(&o->lock);
}

void node_rpc_follow_table(struct node_rpc *o)
{
    const uint64_t generation = node_table_generation(o->table);
    if (generation != o->generation && rows_follow(o)) {
        o->generation = generation;
    }
    for (size_t i = 0; i < o->n; i++) {
        struct node_client *x = o->at[i];
        if (x->wrong) {
            x->wrong = false;
            endpoint_set(o, &x->by_name, x->by_name.url);
        }
        ip_follow(o, x);
    }
}

void node_rpc_learn(struct node_rpc *o, struct node_id id, const char *url)
{
    (void)node_client_set(o, id, url); /* without it the call fails */
}

void node_rpc_dial_again(struct node_rpc *o, struct node_id to)
{
    struct node_client *x = node_client_find(o, to);
    if (x != NULL) {
        x->wrong = true;
    }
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

/* ERR_NOTFOUND: the node's client is not open yet. */
static enum err open_client_send(struct node_rpc *o, struct node_id to, struct rpc_call *call)
{
    enum err e = ERR_UNAVAILABLE;
    pthread_rwlock_rdlock(&o->lock);
    const struct node_client *x = node_client_find(o, to);
    if (x != NULL) {
        struct rpc_client *client = is_connected(&x->by_ip) ? x->by_ip.client : x->by_name.client;
        e = client != NULL ? rpc_client_send(client, call) : ERR_NOTFOUND;
    }
    pthread_rwlock_unlock(&o->lock);
    return e;
}

static void client_open(struct node_rpc *o, struct node_id to)
{
    pthread_rwlock_wrlock(&o->lock);
    struct node_client *x = node_client_find(o, to);
    if (x != NULL) {
        (void)!endpoint_open(o, &x->by_name); /* without it the call fails */
    }
    pthread_rwlock_unlock(&o->lock);
}

enum err node_rpc_send_to(struct node_rpc *o, struct node_id to, struct rpc_call *call)
{
    enum err e = open_client_send(o, to, call);
    if (e == ERR_NOTFOUND) {
        client_open(o, to);
        e = open_client_send(o, to, call);
    }
    if (e != ERR_NOTFOUND && e != ERR_UNAVAILABLE) {
        return e;
    }
    (void)peers_is_up(o->peers, to); /* opens the link, which finds the node if its name is out of date */
    return ERR_UNAVAILABLE;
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
