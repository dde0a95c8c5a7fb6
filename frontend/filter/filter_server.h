/* Where a filter listens, and how to get a connection to it. */
#pragma once

#include "frontend/dns/dns.h"
#include "frontend/net/dial.h"

#define FILTER_CONNECT_MS 3000

/* The texts lie in the arena of the parse. */
struct filter_server {
    const char *name; /* host and port as they are written, or the path of a socket */
    const char *path; /* of the URL, without a final slash */
    const char *host; /* NULL: a socket */
    uint16_t port;
};

/* "host:port" or "unix:/PATH". ERR_INVAL, ERR_NOMEM. */
MUST_CHECK enum err filter_server_parse(struct slice text, struct arena *arena, struct filter_server *out);
/* "http://host[:port][/path]". ERR_INVAL, ERR_NOMEM. */
MUST_CHECK enum err filter_server_parse_url(struct slice text, uint16_t default_port, struct arena *arena,
                                            struct filter_server *out);

/* Opens the system's resolvers, since only they know the names of services. As dns_open. */
MUST_CHECK enum err filter_server_dns_open(struct dns **out, struct buf *why);
/* Tries the server's addresses in their order. Blocks the fiber. It replaces *io_dial, which the caller frees in
 * any case. until_ms: on the system's monotonic clock. An error has its reason in why. */
MUST_CHECK enum err filter_server_connect(const struct filter_server *server, struct dns *dns, uint64_t until_ms,
                                          struct dial **io_dial, struct buf *why);
