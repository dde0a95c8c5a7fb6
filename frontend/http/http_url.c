#include "frontend/http/http_url.h"

#include <stdio.h>

#include "frontend/dns/endpoint.h"

static bool bytes_fit_a_request(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] <= ' ' || text.p[i] > '~' || text.p[i] == '#') {
            return false;
        }
    }
    return true;
}

/* https-URI = "https" "://" authority path-abempty [ "?" query ] */
enum err http_url_parse_as(struct slice text, const char *scheme, uint16_t default_port, struct http_url *out)
{
    struct endpoint server;
    struct slice rest = slice_sub(text, strlen(scheme), text.n);
    struct slice authority = slice_sub(rest, 0, slice_find(rest, '/'));
    if (text.n >= HTTP_URL_BYTES || !slice_istarts_with(text, scheme) || !bytes_fit_a_request(text) ||
        authority.n == 0 || slice_find(authority, '@') < authority.n) {
        return ERR_INVAL;
    }
    TRY(endpoint_parse(authority, default_port, &server));
    *out = (struct http_url){.port = server.port, .authority = authority, .path = slice_sub(rest, authority.n, rest.n)};
    (void)snprintf(out->host, sizeof(out->host), "%.*s", (int)server.host.n, (const char *)server.host.p);
    if (out->path.n == 0) {
        out->path = slice_str("/");
    }
    return OK;
}

enum err http_url_parse(struct slice text, struct http_url *out)
{
    return http_url_parse_as(text, "https://", 443, out);
}
