#include "proto/rpc/transport/address.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/slice.h"
#include "proto/rpc/transport/socket.h"

#define SCHEME "tcp://"
#define V4_IN_V6_AT 12

struct rpc_ip rpc_ip_of_peer(int fd)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } a = {.v6 = {0}};
    struct rpc_ip ip = {""};
    socklen_t n = sizeof(a);
    if (getpeername(fd, &a.any, &n) != 0) {
        return ip;
    }
    if (a.any.sa_family == AF_INET) {
        (void)inet_ntop(AF_INET, &a.v4.sin_addr, ip.text, sizeof(ip.text));
    } else if (a.any.sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&a.v6.sin6_addr)) {
        (void)inet_ntop(AF_INET, a.v6.sin6_addr.s6_addr + V4_IN_V6_AT, ip.text, sizeof(ip.text));
    } else if (a.any.sa_family == AF_INET6) {
        (void)inet_ntop(AF_INET6, &a.v6.sin6_addr, ip.text, sizeof(ip.text));
    }
    return ip;
}

struct rpc_ip rpc_ip_parse(const char *text)
{
    struct rpc_ip ip = {""};
    struct in6_addr bytes;
    if (inet_pton(AF_INET, text, &bytes) == 1) {
        (void)inet_ntop(AF_INET, &bytes, ip.text, sizeof(ip.text));
    } else if (inet_pton(AF_INET6, text, &bytes) == 1) {
        (void)inet_ntop(AF_INET6, &bytes, ip.text, sizeof(ip.text));
    }
    return ip;
}

/* Empty if it is no tcp url. The colon and the port follow it. */
static struct slice url_host(const char *url)
{
    if (!rpc_url_is_tcp(url) || strchr(url + strlen(SCHEME), ':') == NULL) {
        return slice_str("");
    }
    const char *host = url + strlen(SCHEME);
    return slice_make(host, (size_t)(strrchr(host, ':') - host));
}

bool rpc_url_has_name(const char *url)
{
    const struct slice host = url_host(url);
    const char *text = (const char *)host.p;
    return host.n > 0 && slice_find(host, ':') == host.n && strspn(text, "0123456789.*") < host.n;
}

bool rpc_url_with_ip(const char *url, const struct rpc_ip *ip, char out[RPC_IP_URL_BYTES])
{
    const struct slice host = url_host(url);
    if (ip->text[0] == '\0' || !rpc_url_has_name(url)) {
        return false;
    }
    const char *port = (const char *)host.p + host.n;
    if (strchr(ip->text, ':') != NULL) {
        return snprintf(out, RPC_IP_URL_BYTES, SCHEME "[%s]%s", ip->text, port) < RPC_IP_URL_BYTES;
    }
    return snprintf(out, RPC_IP_URL_BYTES, SCHEME "%s%s", ip->text, port) < RPC_IP_URL_BYTES;
}

bool rpc_url_same_host(const char *a, const char *b)
{
    const struct slice host = url_host(a);
    return host.n > 0 && slice_eq(host, url_host(b));
}
