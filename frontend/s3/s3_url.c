#include "frontend/s3/s3_url.h"

#include <stdio.h>

#include "frontend/dns/endpoint.h"
#include "frontend/http/http_field.h"
#include "frontend/http/http_request.h"
#include "frontend/http/http_url.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/utf8.h"

#define URL_FORM "https://ENDPOINT/BUCKET/PREFIX"

bool s3_url_name_valid(struct slice name)
{
    for (size_t i = 0; i < name.n; i++) {
        const uint8_t c = ascii_lower(name.p[i]);
        if ((c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '.' && c != '_') {
            return false;
        }
    }
    return true;
}

bool s3_url_path_valid(struct slice path)
{
    do {
        const struct slice segment = piece_cut(&path, '/');
        if (segment.n == 0 || slice_eq_str(segment, ".") || slice_eq_str(segment, "..")) {
            return false;
        }
    } while (path.n > 0);
    return true;
}

enum err s3_url_path_encode(struct buf *out, struct slice path)
{
    while (slice_find(path, '/') < path.n) {
        TRY(http_percent_encode(out, piece_cut(&path, '/')));
        TRY(buf_append_u8(out, '/'));
    }
    return http_percent_encode(out, path);
}

static enum err url_take_scheme(struct slice *io_text, struct s3_url *url, struct buf *why)
{
    if (slice_istarts_with(*io_text, "https://")) {
        *url = (struct s3_url){.scheme = "https://", .tls = true, .port = 443};
    } else if (slice_istarts_with(*io_text, "http://")) {
        *url = (struct s3_url){.scheme = "http://", .port = 80};
    } else if (slice_istarts_with(*io_text, "s3://")) {
        return EXPLAIN(why, ERR_INVAL,
                       "s3:// names no server: write " URL_FORM ", where AWS's endpoint is s3.REGION.amazonaws.com");
    } else {
        return EXPLAIN(why, ERR_INVAL, "the bucket URL must have the form " URL_FORM);
    }
    *io_text = slice_sub(*io_text, strlen(url->scheme), io_text->n);
    return OK;
}

static enum err url_set_endpoint(struct slice text, struct s3_url *url, struct buf *why)
{
    struct endpoint server;
    if (!http_field_value_valid(text) || endpoint_parse(text, url->port, &server) != OK) {
        return EXPLAIN(why, ERR_INVAL,
                       "the URL's endpoint is not HOST or HOST:PORT; access keys belong in the credentials file");
    }
    char port[sizeof(":65535")] = "";
    if (server.port != url->port) { /* proxies drop a default port from Host, which breaks the signature */
        (void)snprintf(port, sizeof(port), ":%u", server.port);
    }
    url->port = server.port;
    (void)snprintf(url->host, sizeof(url->host), "%.*s", (int)server.host.n, (const char *)server.host.p);
    (void)snprintf(url->authority, sizeof(url->authority), strchr(url->host, ':') != NULL ? "[%s]%s" : "%s%s",
                   url->host, port);
    return OK;
}

static enum err url_set_bucket(struct slice name, struct s3_url *url, struct buf *why)
{
    if (name.n == 0) {
        return EXPLAIN(why, ERR_INVAL, "the URL names no bucket: write " URL_FORM);
    }
    if (name.n >= sizeof(url->bucket) || !s3_url_name_valid(name) || !s3_url_path_valid(name)) {
        return EXPLAIN(why, ERR_INVAL, "the bucket name in the URL is not valid");
    }
    memcpy(url->bucket, name.p, name.n);
    return OK;
}

static enum err url_set_prefix(struct slice text, struct s3_url *url, struct buf *why)
{
    SCOPED_BUF(decoded, sizeof(url->prefix) - 1);
    const enum err e = http_percent_decode(text, &decoded);
    if (e == ERR_INVAL) {
        return EXPLAIN(why, e, "the URL's prefix has a bad %%XX escape; write %%25 for a percent sign");
    }
    if (e == ERR_LIMIT || decoded.len == decoded.limit_bytes) {
        return EXPLAIN(why, ERR_INVAL, "the bucket URL's prefix is too long");
    }
    TRY(e);
    TRY(buf_append_u8(&decoded, '/'));
    const struct slice prefix = buf_slice(&decoded);
    enum utf8_stop stop;
    if (!http_field_value_valid(prefix) || utf8_valid_bytes(prefix, &stop) < prefix.n) {
        return EXPLAIN(why, ERR_INVAL, "the URL's prefix has a control character, or is not UTF-8");
    }
    if (!s3_url_path_valid(prefix)) {
        return EXPLAIN(why, ERR_INVAL, "the URL's prefix has a segment that is empty, \".\" or \"..\"");
    }
    memcpy(url->prefix, decoded.base, decoded.len);
    return OK;
}

enum err s3_url_parse(struct slice text, struct s3_url *out, struct buf *why)
{
    struct s3_url url = {0};
    TRY(url_take_scheme(&text, &url, why));
    if (slice_find(text, '?') < text.n || slice_find(text, '#') < text.n) {
        return EXPLAIN(why, ERR_INVAL, "the bucket URL must not contain `?` or `#`; in a prefix, write %%3F or %%23");
    }
    while (text.n > 0 && text.p[text.n - 1] == '/') {
        text.n--;
    }
    TRY(url_set_endpoint(piece_cut(&text, '/'), &url, why));
    TRY(url_set_bucket(piece_cut(&text, '/'), &url, why));
    if (text.n > 0) {
        TRY(url_set_prefix(text, &url, why));
    }
    *out = url;
    return OK;
}

enum err s3_url_parse_proxy(struct slice text, struct http_proxy *out, struct buf *why)
{
    struct http_url url = {.port = 0};
    if (text.n > 0 && (http_url_parse_as(text, "http://", 80, &url) != OK || url.path.n > 1 || url.port == 0)) {
        return EXPLAIN(why, ERR_INVAL,
                       "bucket.proxy_url must have the form http://HOST:PORT, also for HTTPS buckets. For a login, set "
                       "proxy_user and proxy_password in the bucket's credentials file");
    }
    *out = (struct http_proxy){.port = url.port};
    (void)snprintf(out->host, sizeof(out->host), "%s", url.host);
    return OK;
}
