#include "frontend/net/peer.h"

#include <arpa/inet.h>

static const uint8_t v4_mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

struct sockaddr_storage peer_make(sa_family_t family, const uint8_t *address)
{
    if (family == AF_INET6 && memcmp(address, v4_mapped, sizeof(v4_mapped)) == 0) {
        family = AF_INET;
        address += sizeof(v4_mapped);
    }
    struct sockaddr_storage a = {.ss_family = family};
    if (family == AF_INET) {
        memcpy(&((struct sockaddr_in *)(void *)&a)->sin_addr, address, sizeof(struct in_addr));
    } else {
        memcpy(&((struct sockaddr_in6 *)(void *)&a)->sin6_addr, address, sizeof(struct in6_addr));
    }
    return a;
}

enum err peer_parse(sa_family_t family, struct slice text, struct sockaddr_storage *out)
{
    char z[INET6_ADDRSTRLEN] = "";
    uint8_t address[sizeof(struct in6_addr)];
    if (text.n == 0 || text.n >= sizeof(z) || slice_find(text, '\0') < text.n) {
        return ERR_INVAL;
    }
    memcpy(z, text.p, text.n);
    if (inet_pton(family, z, address) != 1) {
        return ERR_INVAL;
    }
    *out = peer_make(family, address);
    return OK;
}

void peer_text(const struct sockaddr_storage *a, char out[INET6_ADDRSTRLEN])
{
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)(const void *)a;
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)(const void *)a;
    const char *p = NULL;
    if (a->ss_family == AF_INET) {
        p = inet_ntop(AF_INET, &v4->sin_addr, out, INET6_ADDRSTRLEN);
    } else if (a->ss_family == AF_INET6) {
        p = inet_ntop(AF_INET6, &v6->sin6_addr, out, INET6_ADDRSTRLEN);
    }
    if (p == NULL) {
        out[0] = '\0';
    }
}

uint16_t peer_port(const struct sockaddr_storage *a)
{
    if (a->ss_family == AF_INET) {
        return ntohs(((const struct sockaddr_in *)(const void *)a)->sin_port);
    }
    if (a->ss_family == AF_INET6) {
        return ntohs(((const struct sockaddr_in6 *)(const void *)a)->sin6_port);
    }
    return 0;
}

void peer_set_port(struct sockaddr_storage *a, uint16_t port)
{
    if (a->ss_family == AF_INET) {
        ((struct sockaddr_in *)(void *)a)->sin_port = htons(port);
    } else if (a->ss_family == AF_INET6) {
        ((struct sockaddr_in6 *)(void *)a)->sin6_port = htons(port);
    }
}

enum err peer_port_parse(struct slice text, uint16_t *out_port)
{
    uint64_t port = 0;
    if (slice_u64(text, &port) != OK || port > UINT16_MAX) {
        return ERR_INVAL;
    }
    *out_port = (uint16_t)port;
    return OK;
}
