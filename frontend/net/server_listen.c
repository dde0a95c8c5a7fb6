/* Listener addresses as text, and their sockets. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "frontend/net/server_internal.h"
#include "proto/base/scope.h"

#define BACKLOG 1024
#define HOST_BYTES_MAX 64
#define TAKEN_TRIES 150 /* three seconds */
#define TAKEN_TRIES_OPTIONAL 15
#define TAKEN_POLL_MS 20

static enum err listen_explain(struct buf *why, const char *what, const char *text, int error)
{
    if (error == 0) {
        (void)!buf_printf(why, "%s: %s", text, what); /* the text is an extra */
        return ERR_INVAL;
    }
    (void)!buf_printf(why, "%s: %s: %s (errno %d)", text, what, strerror(error), error);
    return ERR_HERE(ERR_IO);
}

/* --- text --- */

static void add_v4(struct server_listener *l, struct in_addr ip, uint16_t port)
{
    struct server_address *a = &l->addresses[l->n_addresses++];
    struct sockaddr_in *in = (struct sockaddr_in *)(void *)&a->addr;
    *in = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = ip};
    a->len = sizeof(*in);
}

static void add_v6(struct server_listener *l, const struct in6_addr *ip, uint16_t port)
{
    struct server_address *a = &l->addresses[l->n_addresses++];
    struct sockaddr_in6 *in = (struct sockaddr_in6 *)(void *)&a->addr;
    *in = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(port), .sin6_addr = *ip};
    a->len = sizeof(*in);
}

static bool have_ipv6(void)
{
    int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    struct sockaddr_in6 any = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_ANY_INIT};
    bool ok = bind(fd, (const struct sockaddr *)&any, sizeof(any)) == 0;
    (void)close(fd);
    return ok;
}

/* host:port, where an IPv6 host is in brackets and "*" is every address of both families. */
enum err server_address_parse(const char *text, struct server_listener *out_listener, struct buf *why)
{
    const char *colon = strrchr(text, ':');
    char host[HOST_BYTES_MAX];
    uint64_t port;
    if (colon == NULL || slice_u64(slice_str(colon + 1), &port) != OK || port > UINT16_MAX) {
        return listen_explain(why, "expected address:port", text, 0);
    }
    size_t n = (size_t)(colon - text);
    bool brackets = n >= 2 && text[0] == '[' && text[n - 1] == ']';
    if (n >= sizeof(host)) {
        return listen_explain(why, "the address is too long to listen on", text, 0);
    }
    memcpy(host, brackets ? text + 1 : text, brackets ? n - 2 : n);
    host[brackets ? n - 2 : n] = '\0';
    struct in_addr v4 = {.s_addr = htonl(INADDR_ANY)};
    struct in6_addr v6 = in6addr_any;
    out_listener->n_addresses = 0;
    if (strcmp(host, "*") == 0) {
        add_v4(out_listener, v4, (uint16_t)port);
        if (have_ipv6()) {
            add_v6(out_listener, &v6, (uint16_t)port);
        }
    } else if (!brackets && inet_pton(AF_INET, host, &v4) == 1) {
        add_v4(out_listener, v4, (uint16_t)port);
    } else if (brackets && inet_pton(AF_INET6, host, &v6) == 1) {
        add_v6(out_listener, &v6, (uint16_t)port);
    } else {
        return listen_explain(why, "not an IPv4 address, an IPv6 address in brackets or `*`", text, 0);
    }
    return OK;
}

/* --- places --- */

static bool ip_is_any(const struct server_address *a)
{
    if (a->addr.ss_family == AF_INET) {
        return ((const struct sockaddr_in *)(const void *)&a->addr)->sin_addr.s_addr == htonl(INADDR_ANY);
    }
    const struct sockaddr_in6 *in = (const struct sockaddr_in6 *)(const void *)&a->addr;
    return IN6_IS_ADDR_UNSPECIFIED(&in->sin6_addr);
}

/* Port 0 never meets another: the kernel chooses a free port each time. Families are separate (IPV6_V6ONLY). */
static bool address_meets(const struct server_address *a, const struct server_address *b)
{
    if (a->addr.ss_family != b->addr.ss_family) {
        return false;
    }
    if (a->addr.ss_family == AF_INET) {
        const struct sockaddr_in *x = (const struct sockaddr_in *)(const void *)&a->addr;
        const struct sockaddr_in *y = (const struct sockaddr_in *)(const void *)&b->addr;
        return x->sin_port != 0 && x->sin_port == y->sin_port &&
               (ip_is_any(a) || ip_is_any(b) || x->sin_addr.s_addr == y->sin_addr.s_addr);
    }
    const struct sockaddr_in6 *x = (const struct sockaddr_in6 *)(const void *)&a->addr;
    const struct sockaddr_in6 *y = (const struct sockaddr_in6 *)(const void *)&b->addr;
    return x->sin6_port != 0 && x->sin6_port == y->sin6_port &&
           (ip_is_any(a) || ip_is_any(b) || IN6_ARE_ADDR_EQUAL(&x->sin6_addr, &y->sin6_addr));
}

static bool listener_meets(const struct server_listener *a, const struct server_listener *b)
{
    for (unsigned i = 0; i < a->n_addresses; i++) {
        for (unsigned k = 0; k < b->n_addresses; k++) {
            if (address_meets(&a->addresses[i], &b->addresses[k])) {
                return true;
            }
        }
    }
    return false;
}

/* Whether another owner's place is on one of the listener's addresses. */
static bool place_meets(const struct server_place *other, const char *owner, const struct server_listener *listener)
{
    struct server_listener l = {.n_addresses = 0};
    SCOPED_BUF(said_before, 1024);
    return strcmp(other->owner, owner) != 0 && server_address_parse(other->address, &l, &said_before) == OK &&
           listener_meets(&l, listener);
}

/* Checks one listener's address, by itself and against those before it. Texts in why are an extra. */
static bool place_good(const struct server_place *places, size_t i, struct buf *why)
{
    struct server_listener own = {.n_addresses = 0};
    const struct server_place *p = &places[i];
    size_t before = why->len;
    (void)!buf_printf(why, "%s: ", p->owner);
    if (server_address_parse(p->address, &own, why) != OK) {
        (void)!buf_append_str(why, "\n");
        return false;
    }
    buf_truncate(why, before);
    for (size_t k = 0; k < i; k++) {
        if (place_meets(&places[k], p->owner, &own)) {
            (void)!buf_printf(why, "%s %s and %s %s use the same address\n", places[k].owner, places[k].address,
                              p->owner, p->address);
            return false;
        }
    }
    return true;
}

enum err server_places_check(const struct server_place *places, size_t n, struct buf *why)
{
    bool good = true;
    for (size_t i = 0; i < n; i++) {
        good = place_good(places, i, why) && good;
    }
    if (!good) {
        return ERR_INVAL;
    }
    return OK;
}

/* --- sockets --- */

static void address_text(const struct server_address *a, char *out, size_t n)
{
    char ip[INET6_ADDRSTRLEN] = "?";
    if (a->addr.ss_family == AF_INET) {
        const struct sockaddr_in *in = (const struct sockaddr_in *)(const void *)&a->addr;
        (void)inet_ntop(AF_INET, &in->sin_addr, ip, sizeof(ip));
        (void)snprintf(out, n, "%s:%u", ip, ntohs(in->sin_port));
    } else {
        const struct sockaddr_in6 *in = (const struct sockaddr_in6 *)(const void *)&a->addr;
        (void)inet_ntop(AF_INET6, &in->sin6_addr, ip, sizeof(ip));
        (void)snprintf(out, n, "[%s]:%u", ip, ntohs(in->sin6_port));
    }
}

static bool set_option(int fd, int level, int name)
{
    const int on = 1;
    return setsockopt(fd, level, name, &on, sizeof(on)) == 0;
}

/* Accepted sockets inherit these. They are advice to the kernel: a connection works without. */
static void set_connection_options(int fd)
{
    const int keep_idle_s = 300;
    const int unsent_bytes = 128 * 1024;
    (void)set_option(fd, IPPROTO_TCP, TCP_NODELAY);
    (void)set_option(fd, SOL_SOCKET, SO_KEEPALIVE);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &keep_idle_s, sizeof(keep_idle_s));
    /* Output for a slow client waits in our accounted buffers, not in megabytes of the kernel's. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes, sizeof(unsent_bytes));
}

static int make_socket(struct server_address *a, bool shared, const char **out_what)
{
    int fd = socket(a->addr.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    *out_what = "socket";
    if (fd < 0) {
        return -1;
    }
    set_connection_options(fd);
    bool ok = set_option(fd, SOL_SOCKET, SO_REUSEADDR) && (!shared || set_option(fd, SOL_SOCKET, SO_REUSEPORT)) &&
              (a->addr.ss_family != AF_INET6 || set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY));
    *out_what = "setsockopt";
    if (ok) {
        *out_what = "bind";
        ok = bind(fd, (const struct sockaddr *)&a->addr, a->len) == 0;
    }
    if (ok) {
        *out_what = "listen";
        ok = listen(fd, BACKLOG) == 0;
    }
    if (ok) {
        *out_what = "getsockname";
        ok = getsockname(fd, (struct sockaddr *)&a->addr, &a->len) == 0;
    }
    if (!ok) {
        int error = errno;
        (void)close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

/* The kernel frees an io_uring after its process has ended, so the ports of a killed server are free only a moment
 * later. Its successor waits for them. */
static int make_free_socket(struct server_address *a, const char **out_what)
{
    int fd = make_socket(a, false, out_what);
    unsigned tries = TAKEN_TRIES;
    if (a->optional) {
        tries = TAKEN_TRIES_OPTIONAL;
    }
    for (unsigned i = 0; i < tries && fd < 0 && errno == EADDRINUSE; i++) {
        const struct timespec ts = {.tv_nsec = TAKEN_POLL_MS * 1000000L};
        (void)nanosleep(&ts, NULL);
        fd = make_socket(a, false, out_what);
    }
    return fd;
}

enum err server_address_listen(struct server_address *a, bool shared, int *out_fd, struct buf *why)
{
    const char *what;
    int fd = shared ? make_socket(a, true, &what) : make_free_socket(a, &what);
    if (fd < 0) {
        int error = errno;
        char text[INET6_ADDRSTRLEN + 16];
        address_text(a, text, sizeof(text));
        return listen_explain(why, what, text, error);
    }
    *out_fd = fd;
    return OK;
}
