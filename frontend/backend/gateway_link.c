#include "frontend/backend/gateway_link.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "frontend/backend/gateways.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/rpc/transport/socket.h"

#define INFLIGHT_MAX 256
#define PROBE_MS 2000
#define CONNECT_POLL_MS 2
#define LEADERS_WAIT_MS 2000
#define LEADERS_POLL_MS 10
#define WHY_BYTES_MAX 4096

/* A plain port answers REQ's greeting with REP's, or an older node with that of the old wire. One that wants TLS
 * answers with an alert or hangs up, and the calls would be tried again until their time is over. */
static bool wants_tls(const char *url)
{
    static const uint8_t greeting[] = {0, 'S', 'P', 0, 0, 0x30, 0, 0};
    uint8_t first = 0;
    int fd;
    if (rpc_socket_connect(url, NULL, PROBE_MS, -1, &fd) != 0) {
        return false;
    }
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    bool answered =
        write(fd, greeting, sizeof(greeting)) == (ssize_t)sizeof(greeting) && poll(&readable, 1, PROBE_MS) == 1;
    bool plain = !answered || (read(fd, &first, 1) == 1 && (first == 0 || first == 'P'));
    rpc_socket_close(fd);
    return !plain;
}

enum err gateway_link_open(struct gateway_link *g, const char *url, const struct rpc_tls *tls, struct buf *why)
{
    static const char ipc[] = "ipc://";
    const struct rpc_client_config cfg = {.url = url, .inflight_max = INFLIGHT_MAX, .tls = tls};
    SCOPED_BUF(reason, WHY_BYTES_MAX);
    /* If there is no node at all, this says so at once instead of waiting. */
    if (strncmp(url, ipc, strlen(ipc)) == 0 && access(url + strlen(ipc), R_OK | W_OK) != 0) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "%s: %s%s", url + strlen(ipc), strerror(errno),
                       errno == ENOENT ? " (no node runs on this data directory)" : "");
    }
    if (tls == NULL && rpc_url_is_tcp(url) && wants_tls(url)) {
        return EXPLAIN(why, ERR_TLS, "%s requires TLS", url);
    }
    g->url = mem_strdup(url);
    TRY_ALLOC(g->url);
    enum err e = rpc_client_open(&cfg, &g->client, &reason);
    if (e != OK) {
        return EXPLAIN(why, e, "%s: %.*s", url, (int)reason.len, (const char *)buf_slice(&reason).p);
    }
    return OK;
}

void gateway_link_close(struct gateway_link *g)
{
    if (g->leaders != NULL) {
        nodes_close(g->leaders);
    }
    if (g->client != NULL) {
        rpc_client_close(g->client);
    }
    mem_free(g->url);
}

static bool leaders_are_connected(const struct nodes *m)
{
    for (struct shard_id shard = {0}; shard.v < nodes_shards(m); shard.v++) {
        if (nodes_leader(m, shard, 0) == 0) {
            return false;
        }
    }
    return nodes_shards(m) > 0;
}

enum err gateway_link_bypass(struct gateway_link *g, uint64_t node, const struct rpc_tls *tls)
{
    const struct nodes_config cfg = {.seeds = g->url, .inflight_max = INFLIGHT_MAX, .tls = tls, .of_gateway = true};
    const uint64_t until_ms = clock_mono_ms(clock_system()) + LEADERS_WAIT_MS;
    g->node = node;
    TRY(nodes_open(&cfg, &g->leaders, NULL));
    while (!leaders_are_connected(g->leaders) && clock_mono_ms(clock_system()) < until_ms) {
        nodes_refresh_soon(g->leaders, 0); /* the map's thread then checks the new connections sooner */
        (void)poll(NULL, 0, LEADERS_POLL_MS);
    }
    return OK;
}

static bool gateway_is_best(const struct gateway_link *g, struct shard_id shard)
{
    const uint64_t leader = nodes_leader(g->leaders, shard, 0);
    return (leader == 0 || leader == g->node) && rpc_client_connected(g->client);
}

enum err gateway_link_take(struct gateway_link *g, struct attempt *a, uint64_t wait_ms)
{
    const uint64_t until_ms = clock_mono_ms(clock_system()) + wait_ms;
    if (g->shared != NULL) {
        a->nodes = NULL;
        return gateways_take(g->shared, until_ms, &a->route.client);
    }
    if (g->leaders != NULL && !gateway_is_best(g, a->route.shard) && nodes_take(g->leaders, &a->route) == OK) {
        a->nodes = g->leaders;
        return OK;
    }
    while (!rpc_client_connected(g->client)) {
        if (g->leaders != NULL || clock_mono_ms(clock_system()) >= until_ms) {
            return ERR_UNAVAILABLE;
        }
        (void)poll(NULL, 0, CONNECT_POLL_MS);
    }
    a->nodes = NULL;
    a->route.client = g->client;
    return OK;
}
