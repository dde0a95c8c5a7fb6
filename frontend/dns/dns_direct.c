#include "frontend/dns/dns_direct.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "frontend/dns/dns_packet.h"
#include "proto/base/buf.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/rng.h"

#define OPEN_MAX 256 /* each takes a file or two */
#define TRIES 6
#define LENGTH_BYTES 2 /* in front of a message over TCP */
#define READ_BYTES 4096

enum transport { UDP4, UDP6, TCP, TRANSPORTS };

struct exchange {
    struct list node;
    struct dns_direct *owner;
    void *question;
    int fds[TRANSPORTS]; /* -1: none. Those of UDP stay open over all tries, for an answer that is late */
    unsigned tries;
    uint64_t due_ms;
    bool sent_by_tcp;
    struct buf stream; /* what TCP has brought */
    size_t query_bytes;
    uint8_t query[LENGTH_BYTES + DNS_QUERY_BYTES_MAX];
};

static struct slice query_of(const struct exchange *x)
{
    return slice_make(x->query + LENGTH_BYTES, x->query_bytes);
}

static void sockets_close(struct exchange *x)
{
    for (int t = 0; t < TRANSPORTS; t++) {
        if (x->fds[t] >= 0) {
            (void)epoll_ctl(x->owner->epoll_fd, EPOLL_CTL_DEL, x->fds[t], NULL);
            (void)close(x->fds[t]);
        }
        x->fds[t] = -1;
    }
}

static void exchange_end(struct exchange *x, enum err result, struct slice packet)
{
    x->owner->done(x->question, result, packet);
    x->owner->n_open--;
    sockets_close(x);
    list_remove(&x->node);
    buf_fini(&x->stream);
    mem_free(x);
}

static void exchange_fail(struct exchange *x, enum err why)
{
    exchange_end(x, why, slice_make(NULL, 0));
}

static bool socket_watch(const struct exchange *x, enum transport t, int operation, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.fd = x->fds[t]};
    return epoll_ctl(x->owner->epoll_fd, operation, x->fds[t], &event) == 0;
}

static bool socket_open(struct exchange *x, enum transport t, int family)
{
    x->fds[t] = socket(family, (t == TCP ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    return x->fds[t] >= 0 && socket_watch(x, t, EPOLL_CTL_ADD, t == TCP ? EPOLLOUT : EPOLLIN);
}

static socklen_t dns_direct_address_bytes(const struct sockaddr_storage *address)
{
    return address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
}

/* --- TCP --- */

static void tcp_begin(struct exchange *x, const struct sockaddr_storage *server)
{
    sockets_close(x);
    x->tries = TRIES;
    x->due_ms = clock_mono_ms(clock_system()) + x->owner->timeout_ms;
    if (!socket_open(x, TCP, server->ss_family) ||
        (connect(x->fds[TCP], (const struct sockaddr *)server, dns_direct_address_bytes(server)) != 0 &&
         errno != EINPROGRESS)) {
        exchange_fail(x, ERR_UNAVAILABLE);
    }
}

/* A new socket has room for the whole query. */
static enum err tcp_send(struct exchange *x)
{
    size_t n = LENGTH_BYTES + x->query_bytes;
    x->sent_by_tcp = true;
    if (send(x->fds[TCP], x->query, n, MSG_NOSIGNAL) != (ssize_t)n || !socket_watch(x, TCP, EPOLL_CTL_MOD, EPOLLIN)) {
        return ERR_UNAVAILABLE;
    }
    return OK;
}

static enum err tcp_receive(struct exchange *x)
{
    uint8_t bytes[READ_BYTES];
    ssize_t n = recv(x->fds[TCP], bytes, sizeof(bytes), 0);
    if (n <= 0) {
        return n < 0 && errno == EAGAIN ? OK : ERR_UNAVAILABLE;
    }
    return buf_append(&x->stream, bytes, (size_t)n);
}

static void tcp_ready(struct exchange *x)
{
    enum err e = x->sent_by_tcp ? tcp_receive(x) : tcp_send(x);
    struct slice in = buf_slice(&x->stream);
    if (e != OK) {
        exchange_fail(x, e);
    } else if (in.n >= LENGTH_BYTES && in.n - LENGTH_BYTES >= get_be16(in.p)) {
        struct slice packet = slice_sub(in, LENGTH_BYTES, (size_t)LENGTH_BYTES + get_be16(in.p));
        exchange_end(x, dns_packet_reply(query_of(x), packet) == DNS_REPLY_FOREIGN ? ERR_HERE(ERR_CORRUPT) : OK,
                     packet);
    }
}

/* --- UDP --- */

/* A query that cannot be sent is like one that is lost. */
static void udp_try(struct exchange *x, enum err why_last_failed)
{
    const struct dns_direct *d = x->owner;
    if (x->tries == TRIES) {
        exchange_fail(x, why_last_failed);
        return;
    }
    const struct sockaddr_storage *server = &d->servers[x->tries++ % d->n_servers];
    enum transport t = server->ss_family == AF_INET6 ? UDP6 : UDP4;
    x->due_ms = clock_mono_ms(clock_system()) + d->timeout_ms / TRIES + 1;
    if (x->fds[t] >= 0 || socket_open(x, t, server->ss_family)) {
        (void)sendto(x->fds[t], query_of(x).p, x->query_bytes, 0, (const struct sockaddr *)server,
                     dns_direct_address_bytes(server));
    }
}

static bool is_server(const struct dns_direct *d, const struct sockaddr_storage *from)
{
    for (size_t i = 0; i < d->n_servers; i++) {
        if (memcmp(from, &d->servers[i], dns_direct_address_bytes(from)) == 0) {
            return true;
        }
    }
    return false;
}

static void udp_ready(struct exchange *x, int fd)
{
    uint8_t bytes[READ_BYTES];
    struct sockaddr_storage from = {.ss_family = AF_UNSPEC};
    socklen_t from_bytes = sizeof(from);
    ssize_t n = recvfrom(fd, bytes, sizeof(bytes), 0, (struct sockaddr *)&from, &from_bytes);
    if (n < 0 || !is_server(x->owner, &from)) {
        return;
    }
    struct slice packet = slice_make(bytes, (size_t)n);
    switch (dns_packet_reply(query_of(x), packet)) {
    case DNS_REPLY_FOREIGN:
        break;
    case DNS_REPLY_TRUNCATED:
        tcp_begin(x, &from);
        break;
    case DNS_REPLY_FAILURE:
        udp_try(x, ERR_UNAVAILABLE);
        break;
    case DNS_REPLY_ANSWER:
        exchange_end(x, OK, packet);
        break;
    }
}

/* --- all questions --- */

void dns_direct_query(struct dns_direct *d, const char *name, enum dns_type type, void *question)
{
    struct exchange *x = d->n_open < OPEN_MAX && d->n_servers > 0 ? mem_alloc(sizeof(*x)) : NULL;
    if (x == NULL) {
        d->done(question, ERR_OVERLOAD, slice_make(NULL, 0));
        return;
    }
    *x = (struct exchange){.owner = d, .question = question, .fds = {-1, -1, -1}};
    buf_init(&x->stream, LENGTH_BYTES + UINT16_MAX + READ_BYTES);
    x->query_bytes = dns_packet_query((uint16_t)rng_u64(rng_system()), name, type, x->query + LENGTH_BYTES);
    put_be16(x->query, (uint16_t)x->query_bytes);
    list_push_back(&d->open, &x->node);
    d->n_open++;
    udp_try(x, ERR_UNAVAILABLE);
}

bool dns_direct_ready(struct dns_direct *d, int fd)
{
    LIST_FOREACH_SAFE (node, &d->open) {
        struct exchange *x = LIST_ENTRY(node, struct exchange, node);
        if (fd == x->fds[TCP]) {
            tcp_ready(x);
            return true;
        }
        if (fd == x->fds[UDP4] || fd == x->fds[UDP6]) {
            udp_ready(x, fd);
            return true;
        }
    }
    return false;
}

void dns_direct_tick(struct dns_direct *d)
{
    uint64_t now_ms = clock_mono_ms(clock_system());
    LIST_FOREACH_SAFE (node, &d->open) {
        struct exchange *x = LIST_ENTRY(node, struct exchange, node);
        if (x->due_ms <= now_ms) {
            udp_try(x, ERR_TIMEOUT);
        }
    }
}

void dns_direct_fini(struct dns_direct *d)
{
    LIST_FOREACH_SAFE (node, &d->open) {
        exchange_fail(LIST_ENTRY(node, struct exchange, node), ERR_SHUTDOWN);
    }
}
