/* One HTTP/1.1 request on a connection of its own. No redirect is followed. */
#ifndef FRONTEND_HTTP_HTTP_CLIENT_H
#define FRONTEND_HTTP_HTTP_CLIENT_H

#include "frontend/dns/endpoint.h"
#include "frontend/http/http_response.h"
#include "frontend/net/tls_client.h"

#ifdef __cplusplus
extern "C" {
#endif

#define HTTP_ADDRESSES_A_FAMILY 2

/* The caller makes sure that its texts hold no spaces or line ends. */
struct http_request {
    const char *host;        /* which the certificate must have */
    struct slice host_field; /* the value of Host */
    uint16_t port;
    struct slice path;
    struct tls_client *tls; /* NULL: plain HTTP */

    struct slice content; /* makes it a POST; without it, it is a GET */
    const char *content_type;

    uint64_t timeout_ms; /* for all of it */
    const bool *stopped; /* atomic; ends it early */

    struct ip addresses[2 * HTTP_ADDRESSES_A_FAMILY]; /* tried in this order, until one takes the connection */
    size_t n_addresses;
};

/* Adds an address, unless the request has enough of its family. */
void http_request_address(struct http_request *r, struct ip ip);

/* Blocks the fiber. OK with any status. ERR_AUTH: the certificate is not valid. That and other errors have their reason
 * in why. */
MUST_CHECK enum err http_fetch(const struct http_request *r, struct http_response *response, struct buf *why);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_HTTP_HTTP_CLIENT_H */
