#include "frontend/dns/endpoint.h"

#include <arpa/inet.h>

#include "proto/base/bytes.h"
#include "proto/message/domain_name.h"

/* ":587" */
static enum err parse_port(struct slice text, uint16_t *out)
{
    uint64_t port = 0;
    TRY(slice_u64(slice_sub(text, 1, text.n), &port));
    if (text.p[0] != ':' || port == 0 || port > UINT16_MAX) {
        return ERR_INVAL;
    }
    *out = (uint16_t)port;
    return OK;
}

enum err endpoint_parse(struct slice text, uint16_t default_port, struct endpoint *out)
{
    struct endpoint e = {.host = text, .port = default_port};
    struct ip ip;
    size_t host_end = text.n;
    size_t bracket = slice_find(text, ']');
    if (bracket < text.n && text.p[0] == '[') {
        host_end = bracket + 1;
        e.host = slice_sub(text, 1, bracket);
    } else if (ip_parse(text, &ip) != OK) {
        host_end = slice_find(text, ':');
        e.host.n = host_end;
    }
    if (host_end < text.n) {
        TRY(parse_port(slice_sub(text, host_end, text.n), &e.port));
    }
    if (e.host.n > 0 && e.host.p[e.host.n - 1] == '.') {
        e.host.n--;
    }
    if (!domain_name_valid(e.host, DOMAIN_DNS)) {
        TRY(ip_parse(e.host, &ip));
    }
    *out = e;
    return OK;
}

struct ip ip_make(struct slice bytes)
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    if (bytes.n == 16 && memcmp(bytes.p, mapped, sizeof(mapped)) == 0) {
        bytes = slice_sub(bytes, sizeof(mapped), bytes.n);
    }
    struct ip ip = {.v6 = bytes.n == 16};
    memcpy(ip.bytes, bytes.p, bytes.n);
    return ip;
}

enum err ip_parse(struct slice text, struct ip *out)
{
    char copy[INET6_ADDRSTRLEN] = "";
    uint8_t bytes[16];
    if (text.n == 0 || text.n >= sizeof(copy)) {
        return ERR_INVAL;
    }
    memcpy(copy, text.p, text.n);
    if (inet_pton(AF_INET, copy, bytes) == 1) {
        *out = ip_make(slice_make(bytes, 4));
        return OK;
    }
    if (inet_pton(AF_INET6, copy, bytes) == 1) {
        *out = ip_make(slice_make(bytes, 16));
        return OK;
    }
    return ERR_INVAL;
}

struct sockaddr_storage ip_socket_address(const struct ip *ip, uint16_t port)
{
    struct sockaddr_storage address = {0};
    if (ip->v6) {
        struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
        memcpy(&v6.sin6_addr, ip->bytes, sizeof(v6.sin6_addr));
        memcpy(&address, &v6, sizeof(v6));
    } else {
        struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
        memcpy(&v4.sin_addr, ip->bytes, sizeof(v4.sin_addr));
        memcpy(&address, &v4, sizeof(v4));
    }
    return address;
}

bool ip_is_loopback(const struct ip *ip)
{
    if (ip->v6) {
        return memcmp(ip->bytes, &in6addr_loopback, sizeof(ip->bytes)) == 0;
    }
    return ip->bytes[0] == 127;
}

static bool v4_is_public(const uint8_t *bytes)
{
    static const struct {
        uint8_t network[4];
        unsigned bits;
    } reserved[] = {
        {{0}, 8},          /* this host */
        {{10}, 8},         /* private */
        {{100, 64}, 10},   /* behind a provider's NAT */
        {{127}, 8},        /* loopback */
        {{169, 254}, 16},  /* link-local */
        {{172, 16}, 12},   /* private */
        {{192, 0, 0}, 24}, /* protocol assignments */
        {{192, 168}, 16},  /* private */
        {{198, 18}, 15},   /* benchmarks */
        {{224}, 3},        /* multicast, reserved, broadcast */
    };
    for (size_t i = 0; i < sizeof(reserved) / sizeof(reserved[0]); i++) {
        if ((get_be32(bytes) ^ get_be32(reserved[i].network)) >> (32 - reserved[i].bits) == 0) {
            return false;
        }
    }
    return true;
}

/* Public IPv6 is 2000::/3, but NAT64 and 6to4 lead to the IPv4 address inside. */
bool ip_is_public(const struct ip *ip)
{
    static const uint8_t nat64[12] = {0x00, 0x64, 0xff, 0x9b};
    static const uint8_t six_to_four[2] = {0x20, 0x02};
    if (!ip->v6) {
        return v4_is_public(ip->bytes);
    }
    if (memcmp(ip->bytes, nat64, sizeof(nat64)) == 0) {
        return v4_is_public(ip->bytes + sizeof(nat64));
    }
    if (memcmp(ip->bytes, six_to_four, sizeof(six_to_four)) == 0) {
        return v4_is_public(ip->bytes + sizeof(six_to_four));
    }
    return (ip->bytes[0] & 0xe0) == 0x20;
}

uint64_t ip_client(const struct ip *ip)
{
    uint64_t client = 0;
    memcpy(&client, ip->bytes, ip->v6 ? 8 : 4);
    return client;
}
