/* URLs of HTTP and HTTPS (RFC 9110, 4.2). Pure. */
#pragma once

#include "proto/base/err.h"
#include "proto/base/slice.h"

#define HTTP_URL_BYTES 1024 /* with a NUL */

/* The slices lie in the text that was parsed. */
struct http_url {
    char host[256]; /* a name, or an address without brackets */
    uint16_t port;
    struct slice authority; /* host and port as they were written */
    struct slice path;      /* with the query; begins with a slash */
};

/* ERR_INVAL: another scheme, a user name, a fragment, too long, or anything but visible ASCII. */
MUST_CHECK enum err http_url_parse(struct slice text, struct http_url *out);
/* The same for another scheme than "https://". */
MUST_CHECK enum err http_url_parse_as(struct slice text, const char *scheme, uint16_t default_port,
                                      struct http_url *out);
