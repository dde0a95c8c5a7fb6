/* The header that a balancer sends before its client's bytes: versions 1 and 2 of HAProxy's PROXY protocol
 * (proxy-protocol.txt, sections 2.1 and 2.2). Pure: give it all that has arrived, and again with more after MORE. */
#pragma once

#include <netinet/in.h>

#include "proto/base/slice.h"

/* With all extensions. The protocol wants a header to fit into one TCP segment. */
#define PROXY_HEADER_BYTES_MAX 4096

enum proxy_result {
    PROXY_MORE, /* never for PROXY_HEADER_BYTES_MAX bytes or more */
    PROXY_OK,
    PROXY_ABSENT, /* the bytes begin like neither version */
    PROXY_MALFORMED,
    PROXY_CHECKSUM /* the header has a CRC32C, and it is wrong */
};

struct proxy_header {
    size_t bytes;
    /* With its port. AF_UNSPEC when the header names no client of TCP over IP: LOCAL, UNKNOWN, a Unix socket. */
    struct sockaddr_storage client;
};

/* Writes *out for PROXY_OK only. Extensions other than the checksum are skipped. */
enum proxy_result proxy_header_parse(struct slice in, struct proxy_header *out);
