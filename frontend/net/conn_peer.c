/* The client's address: the socket's peer, until a balancer's PROXY header or a session tells another address. */
#include <sys/socket.h>

#include "frontend/net/conn_internal.h"
#include "frontend/net/net_metrics.h"
#include "frontend/net/peer.h"
#include "frontend/net/proxy_header.h"
#include "proto/base/log.h"

const char *conn_peer_ip(const struct conn *c)
{
    return c->peer_ip;
}

const struct sockaddr_storage *conn_peer_addr(const struct conn *c)
{
    return &c->peer;
}

const struct sockaddr_storage *conn_peer_counted(const struct conn *c)
{
    return c->peer_pending ? NULL : &c->peer;
}

enum err conn_set_peer(struct conn *c, const struct sockaddr_storage *peer)
{
    if (!c->env->operators) { /* their connections count for no address */
        TRY(c->env->moved(c->env->owner, conn_peer_counted(c), peer));
    }
    c->peer_pending = false;
    c->peer = *peer;
    peer_text(peer, c->peer_ip);
    return OK;
}

void conn_displace(struct conn *c)
{
    c->displaced = true;
    c->env->vacated(c->env->owner, c->env, conn_peer_counted(c));
    metric_inc(&net_metric_evicted);
    conn_abort(c);
}

void conn_refuse(const struct conn_env *env, int fd)
{
    metric_inc(&net_metric_refused);
    if (env->refusal != NULL) {
        ssize_t n = send(fd, env->refusal, strlen(env->refusal), MSG_DONTWAIT | MSG_NOSIGNAL);
        (void)n;
        (void)shutdown(fd, SHUT_WR);
    }
}

/* --- the PROXY header --- */

static void header_failed(struct conn *c, const char *reason)
{
    static uint64_t logged_ms;
    metric_inc(&net_metric_proxy_bad);
    if (net_log_due(&logged_ms, c->loop->now_ms)) {
        log_warn("net.proxy_header", "a connection from a load balancer has no valid PROXY header",
                 LOG_STR("protocol", c->env->proto->name), LOG_STR("balancer", c->peer_ip), LOG_STR("reason", reason));
    }
    conn_abort(c);
}

void conn_proxy_expired(struct conn *c)
{
    header_failed(c, "no header arrived within proxy.timeout");
}

/* Version 1 has no LOCAL. There a health check names the balancer's own end of this very connection. */
static bool is_balancer_itself(const struct conn *c, const struct sockaddr_storage *client)
{
    char ip[INET6_ADDRSTRLEN];
    if (peer_port(client) != peer_port(&c->peer)) {
        return false;
    }
    peer_text(client, ip);
    return strcmp(ip, c->peer_ip) == 0;
}

/* The protocol would have a connection without a client go by the balancer's address. That address may be in a list
 * of trusted networks, so such a connection gets none at all. */
static void header_take(struct conn *c, struct proxy_header *h)
{
    buf_consume(&c->raw, h->bytes);
    if (is_balancer_itself(c, &h->client)) {
        h->client = (struct sockaddr_storage){.ss_family = AF_UNSPEC};
    }
    metric_inc(h->client.ss_family == AF_UNSPEC ? &net_metric_proxy_local : &net_metric_proxy_client);
    if (conn_set_peer(c, &h->client) != OK) {
        conn_refuse(c->env, c->fd);
        conn_abort(c); /* without lingering, or one client could hold all places of those that wait for a header */
    }
}

void conn_proxy_step(struct conn *c)
{
    struct proxy_header h;
    switch (proxy_header_parse(buf_slice(&c->raw), &h)) {
    case PROXY_MORE:
        if (c->eof && c->raw.len > 0) { /* a close without a byte is a health check */
            header_failed(c, "the header ends early");
        }
        break;
    case PROXY_OK:
        header_take(c, &h);
        break;
    case PROXY_ABSENT:
        header_failed(c, "other bytes came in its place");
        break;
    case PROXY_MALFORMED:
        header_failed(c, "the header is malformed or too long");
        break;
    case PROXY_CHECKSUM:
        header_failed(c, "the header's checksum is wrong");
        break;
    }
}
