#include "deploy/admin/verbs/tokens/console_url.h"

#include <stdio.h>

#include "proto/base/networks.h"
#include "proto/base/piece.h"

int console_url_bytes(const char *url)
{
    size_t n = strlen(url);
    while (n > 0 && url[n - 1] == '/') {
        n--;
    }
    return (int)n;
}

const char *console_path(const char *url, char out[CONSOLE_PATH_BYTES])
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/-._~%";
    const char *authority = url != NULL ? strstr(url, "://") : NULL;
    const char *path = authority != NULL ? strchr(authority + strlen("://"), '/') : NULL;
    out[0] = '\0';
    if (path != NULL && path[1] != '/' && path[strspn(path, plain)] == '\0' && strlen(path) < CONSOLE_PATH_BYTES) {
        snprintf(out, CONSOLE_PATH_BYTES, "%.*s", console_url_bytes(path), path);
    }
    return out;
}

bool console_host_is_loopback(struct slice address)
{
    struct network_address ip;
    const struct slice host = slice_sub(address, 0, slice_find(address, ':'));
    return slice_istarts_with(address, "[::1]") || slice_ieq_str(host, "localhost") ||
           (slice_istarts_with(host, "127.") && network_address_parse(host, &ip) == OK);
}

/* This includes 0.0.0.0 and ::, because a connection to them also goes to the client's own machine. */
static bool ip_is_local(const struct network_address *ip)
{
    char buffer[INET6_ADDRSTRLEN];
    const struct slice text = slice_str(network_address_text(ip, buffer));
    return slice_istarts_with(text, "127.") || slice_ieq_str(text, "0.0.0.0") || slice_ieq_str(text, "::1") ||
           slice_ieq_str(text, "::");
}

/* All names under "localhost" are loopback names (RFC 6761, section 6.3). */
static bool name_is_local(struct slice name)
{
    if (name.n > 0 && name.p[name.n - 1] == '.') {
        name.n--;
    }
    const uint8_t *dot = memrchr(name.p, '.', name.n);
    struct slice last_label = name;
    if (dot != NULL) {
        last_label = slice_sub(name, (size_t)(dot - name.p) + 1, name.n);
    }
    return slice_ieq_str(last_label, "localhost") || slice_ieq_str(name, "localhost.localdomain");
}

bool console_url_is_loopback(const char *url)
{
    const char *scheme_end = strstr(url, "://");
    const char *authority = scheme_end != NULL ? scheme_end + strlen("://") : url;
    struct network_address ip;
    if (network_address_parse_forwarded(slice_make(authority, strcspn(authority, "/?#")), &ip) == OK) {
        return ip_is_local(&ip);
    }
    return name_is_local(slice_make(authority, strcspn(authority, ":/?#")));
}

enum err console_url(const struct config *c, struct arena *a, const char **out)
{
    struct slice list = slice_str(c->api_listen);
    const struct slice first = piece_take(&list, ',');
    const uint8_t *colon = memrchr(first.p, ':', first.n);
    const bool loopback = console_host_is_loopback(first);
    const char *scheme = "https";
    const char *url;
    if (strcmp(c->api_plain, "true") == 0 || (loopback && strcmp(c->api_plain, "auto") == 0)) {
        scheme = "http";
    }
    if (c->api_url[0] != '\0') {
        url = arena_printf(a, "%.*s", console_url_bytes(c->api_url), c->api_url);
    } else if (colon == NULL) {
        *out = NULL;
        return OK;
    } else if (loopback) {
        url = arena_printf(a, "%s://%.*s", scheme, (int)first.n, (const char *)first.p);
    } else {
        url =
            arena_printf(a, "%s://%s%.*s", scheme, c->hostname, (int)(first.p + first.n - colon), (const char *)colon);
    }
    TRY_ALLOC(url);
    *out = url;
    return OK;
}
