#include "proto/base/networks.h"
#include "proto/base/piece.h"

#include <arpa/inet.h>

static const uint8_t v4_prefix[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

static bool is_v4(const struct network_address *a)
{
    return memcmp(a->b, v4_prefix, sizeof(v4_prefix)) == 0;
}

struct network_address network_address_of(const struct sockaddr_storage *sa)
{
    struct network_address a = {{0}};
    if (sa->ss_family == AF_INET6) {
        memcpy(a.b, &((const struct sockaddr_in6 *)(const void *)sa)->sin6_addr, sizeof(a.b));
    } else if (sa->ss_family == AF_INET) {
        memcpy(a.b, v4_prefix, sizeof(v4_prefix));
        memcpy(a.b + sizeof(v4_prefix), &((const struct sockaddr_in *)(const void *)sa)->sin_addr, 4);
    }
    return a;
}

struct sockaddr_storage network_address_socket(const struct network_address *a)
{
    struct sockaddr_storage sa = {.ss_family = AF_INET6};
    if (is_v4(a)) {
        sa.ss_family = AF_INET;
        memcpy(&((struct sockaddr_in *)(void *)&sa)->sin_addr, a->b + sizeof(v4_prefix), 4);
    } else {
        memcpy(&((struct sockaddr_in6 *)(void *)&sa)->sin6_addr, a->b, sizeof(a->b));
    }
    return sa;
}

enum err network_address_parse(struct slice text, struct network_address *out)
{
    char z[INET6_ADDRSTRLEN];
    struct network_address a;
    if (text.n == 0 || text.n >= sizeof(z) || slice_find(text, '\0') < text.n) {
        return ERR_INVAL;
    }
    memcpy(z, text.p, text.n);
    z[text.n] = '\0';
    memcpy(a.b, v4_prefix, sizeof(v4_prefix));
    if (inet_pton(AF_INET, z, a.b + sizeof(v4_prefix)) != 1 && inet_pton(AF_INET6, z, a.b) != 1) {
        return ERR_INVAL;
    }
    *out = a;
    return OK;
}

static enum err bracketed_parse(struct slice text, struct network_address *out)
{
    if (text.n > 2 && text.p[0] == '[' && text.p[text.n - 1] == ']') {
        text = slice_sub(text, 1, text.n - 1);
    }
    return network_address_parse(text, out);
}

enum err network_address_parse_forwarded(struct slice text, struct network_address *out)
{
    uint64_t port = 0;
    size_t port_at = text.n;
    if (bracketed_parse(text, out) == OK) {
        return OK;
    }
    while (port_at > 0 && text.p[port_at - 1] != ':') {
        port_at--;
    }
    if (port_at == 0 || slice_u64(slice_sub(text, port_at, text.n), &port) != OK || port > UINT16_MAX) {
        return ERR_INVAL;
    }
    return bracketed_parse(slice_sub(text, 0, port_at - 1), out);
}

const char *network_address_text(const struct network_address *a, char out[INET6_ADDRSTRLEN])
{
    if (is_v4(a)) {
        return inet_ntop(AF_INET, a->b + sizeof(v4_prefix), out, INET6_ADDRSTRLEN);
    }
    return inet_ntop(AF_INET6, a->b, out, INET6_ADDRSTRLEN);
}

struct slice network_address_client(const struct network_address *a)
{
    if (is_v4(a)) {
        return slice_make(a->b + sizeof(v4_prefix), 4);
    }
    return slice_make(a->b, 8);
}

struct slice network_address_network(const struct network_address *a)
{
    return slice_sub(network_address_client(a), 0, is_v4(a) ? 3 : 6);
}

/* address ["/" bits] */
static enum err network_parse(struct slice text, struct network_address *out_address, unsigned *out_bits)
{
    struct slice address = slice_sub(text, 0, slice_find(text, '/'));
    unsigned width = slice_find(address, ':') < address.n ? 128 : 32;
    uint64_t bits = width;
    struct network_address a;
    TRY(network_address_parse(address, &a));
    if (address.n < text.n) {
        TRY(slice_u64(slice_sub(text, address.n + 1, text.n), &bits));
    }
    if (bits > width) {
        return ERR_INVAL;
    }
    *out_address = a;
    *out_bits = 128 - width + (unsigned)bits;
    return OK;
}

enum err networks_parse(const char *text, struct networks *out, struct buf *why)
{
    struct slice rest = slice_str(text);
    out->n = 0;
    while (rest.n > 0) {
        struct slice piece = piece_take(&rest, ',');
        if (piece.n == 0) {
            continue;
        }
        if (out->n == NETWORKS_MAX) {
            (void)!buf_printf(why, "at most %d networks can be listed", NETWORKS_MAX);
            return ERR_LIMIT;
        }
        enum err e = network_parse(piece, &out->list[out->n].address, &out->list[out->n].bits);
        if (e != OK) {
            (void)!buf_printf(why, "'%.*s' is not a valid network; examples are 10.0.0.0/8 and 2001:db8::/32",
                              (int)piece.n, (const char *)piece.p);
            return e;
        }
        out->n++;
    }
    return OK;
}

static bool same_bits(const uint8_t *a, const uint8_t *b, unsigned bits)
{
    unsigned whole = bits / 8;
    unsigned rest = bits % 8;
    return memcmp(a, b, whole) == 0 && (rest == 0 || ((a[whole] ^ b[whole]) >> (8 - rest)) == 0);
}

bool networks_have(const struct networks *n, const struct network_address *a)
{
    for (size_t i = 0; i < n->n; i++) {
        if (same_bits(n->list[i].address.b, a->b, n->list[i].bits)) {
            return true;
        }
    }
    return false;
}

bool networks_within(const struct networks *inner, const struct networks *outer)
{
    bool within = true;
    for (size_t i = 0; i < inner->n && within; i++) {
        within = false;
        for (size_t j = 0; j < outer->n && !within; j++) {
            within = outer->list[j].bits <= inner->list[i].bits &&
                     same_bits(outer->list[j].address.b, inner->list[i].address.b, outer->list[j].bits);
        }
    }
    return within;
}
