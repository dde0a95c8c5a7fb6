#include "frontend/net/proxy_header.h"

#include "frontend/net/peer.h"
#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

#define V1_SIGNATURE "PROXY "
#define V1_BYTES_MAX 107

#define V2_SIGNATURE "\r\n\r\n\0\r\nQUIT\n"
#define V2_FIXED_BYTES 16
#define V2_LOCAL 0x20 /* the version and the command */
#define V2_PROXY 0x21
#define V2_STREAM 1
#define V2_TRANSPORT_MAX 2
#define TLV_HEAD_BYTES 3
#define TLV_CRC32C 0x03
#define CRC_BYTES 4

/* --- version 1 --- */

/* Zeros in front are forbidden, since they could mean an octal number. */
static bool v1_port(struct slice text, uint16_t *out_port)
{
    return (text.n == 1 || !slice_istarts_with(text, "0")) && peer_port_parse(text, out_port) == OK;
}

/* source SP destination SP source-port SP destination-port */
static bool v1_endpoints(struct slice text, sa_family_t family, struct sockaddr_storage *out_client)
{
    struct sockaddr_storage server;
    uint16_t client_port = 0;
    uint16_t server_port = 0;
    if (peer_parse(family, piece_cut(&text, ' '), out_client) != OK ||
        peer_parse(family, piece_cut(&text, ' '), &server) != OK || !v1_port(piece_cut(&text, ' '), &client_port) ||
        !v1_port(text, &server_port)) {
        return false;
    }
    peer_set_port(out_client, client_port);
    return true;
}

/* "PROXY" SP (("TCP4" / "TCP6") SP endpoints / "UNKNOWN" [SP anything]) CRLF */
static enum proxy_result v1_parse(struct slice in, struct proxy_header *h)
{
    in = slice_sub(in, 0, V1_BYTES_MAX);
    size_t lf = slice_find(in, '\n');
    if (lf == in.n) {
        return in.n < V1_BYTES_MAX ? PROXY_MORE : PROXY_MALFORMED;
    }
    if (in.p[lf - 1] != '\r') {
        return PROXY_MALFORMED;
    }
    h->bytes = lf + 1;
    struct slice rest = slice_sub(in, strlen(V1_SIGNATURE), lf - 1);
    struct slice protocol = piece_cut(&rest, ' ');
    bool good = slice_eq_str(protocol, "UNKNOWN") ||
                (slice_eq_str(protocol, "TCP4") && v1_endpoints(rest, AF_INET, &h->client)) ||
                (slice_eq_str(protocol, "TCP6") && v1_endpoints(rest, AF_INET6, &h->client));
    return good ? PROXY_OK : PROXY_MALFORMED;
}

/* --- version 2 --- */

/* By the family's number in the header. The block has both addresses, then both ports. */
static const struct v2_family {
    sa_family_t family;
    size_t address_bytes;
    size_t block_bytes;
} v2_families[] = {{AF_UNSPEC, 0, 0}, {AF_INET, 4, 12}, {AF_INET6, 16, 36}, {AF_UNIX, 108, 216}};

/* The checksum covers the whole header, with zeros in its own place. */
static bool v2_checksum_right(struct slice header, size_t at)
{
    static const uint8_t zeros[CRC_BYTES] = {0};
    uint32_t crc = crc32c(crc32c(0, header.p, at), zeros, CRC_BYTES);
    return crc32c(crc, header.p + at + CRC_BYTES, header.n - at - CRC_BYTES) == get_be32(header.p + at);
}

/* *(type(1) length(2) value), from `at` to the header's end. */
static enum proxy_result v2_extensions(struct slice header, size_t at)
{
    size_t checksum_at = 0;
    while (header.n - at >= TLV_HEAD_BYTES) {
        uint8_t type = header.p[at];
        size_t n = get_be16(header.p + at + 1);
        at += TLV_HEAD_BYTES;
        if (n > header.n - at || (type == TLV_CRC32C && (n != CRC_BYTES || checksum_at != 0))) {
            return PROXY_MALFORMED;
        }
        if (type == TLV_CRC32C) {
            checksum_at = at;
        }
        at += n;
    }
    if (at != header.n) {
        return PROXY_MALFORMED;
    }
    return checksum_at == 0 || v2_checksum_right(header, checksum_at) ? PROXY_OK : PROXY_CHECKSUM;
}

static enum proxy_result v2_endpoints(struct slice header, struct sockaddr_storage *out_client)
{
    size_t number = header.p[13] >> 4;
    unsigned transport = header.p[13] & 0x0fU;
    if (number >= sizeof(v2_families) / sizeof(v2_families[0]) || transport > V2_TRANSPORT_MAX) {
        return PROXY_MALFORMED;
    }
    const struct v2_family *f = &v2_families[number];
    const uint8_t *block = header.p + V2_FIXED_BYTES;
    if (f->family == AF_UNSPEC || f->family == AF_UNIX || transport != V2_STREAM) {
        return PROXY_OK;
    }
    if (header.n < V2_FIXED_BYTES + f->block_bytes) {
        return PROXY_MALFORMED;
    }
    *out_client = peer_make(f->family, block);
    peer_set_port(out_client, get_be16(block + 2 * f->address_bytes));
    return v2_extensions(header, V2_FIXED_BYTES + f->block_bytes);
}

/* signature(12) version-and-command(1) family-and-transport(1) length(2) addresses extensions */
static enum proxy_result v2_parse(struct slice in, struct proxy_header *h)
{
    if (in.n < V2_FIXED_BYTES) {
        return PROXY_MORE;
    }
    uint8_t command = in.p[12];
    h->bytes = V2_FIXED_BYTES + (size_t)get_be16(in.p + 14);
    if ((command != V2_LOCAL && command != V2_PROXY) || h->bytes > PROXY_HEADER_BYTES_MAX) {
        return PROXY_MALFORMED;
    }
    if (in.n < h->bytes) {
        return PROXY_MORE;
    }
    if (command == V2_LOCAL) {
        return PROXY_OK;
    }
    return v2_endpoints(slice_sub(in, 0, h->bytes), &h->client);
}

/* --- either --- */

static bool may_begin_with(struct slice in, const char *signature, size_t signature_bytes)
{
    size_t n = size_min(in.n, signature_bytes);
    return slice_eq(slice_sub(in, 0, n), slice_make(signature, n));
}

enum proxy_result proxy_header_parse(struct slice in, struct proxy_header *out)
{
    struct proxy_header h = {.client = {.ss_family = AF_UNSPEC}};
    enum proxy_result r = PROXY_ABSENT;
    if (may_begin_with(in, V2_SIGNATURE, sizeof(V2_SIGNATURE) - 1)) {
        r = v2_parse(in, &h);
    } else if (may_begin_with(in, V1_SIGNATURE, sizeof(V1_SIGNATURE) - 1)) {
        r = v1_parse(in, &h);
    }
    if (r == PROXY_OK) {
        *out = h;
    }
    return r;
}
