#include "frontend/filter/filter_server.h"

#include <sys/un.h>

#include "frontend/dns/endpoint.h"
#include "frontend/http/http_url.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define ADDRESSES_MAX 4

static enum err server_make(struct slice name, struct slice path, const struct endpoint *at, struct arena *arena,
                            struct filter_server *out)
{
    struct filter_server s = {.name = arena_slice_str(arena, name), .path = arena_slice_str(arena, path)};
    if (at != NULL) {
        s.host = arena_slice_str(arena, at->host);
        s.port = at->port;
    }
    if (s.name == NULL || s.path == NULL || (at != NULL && s.host == NULL)) {
        return ERR_NOMEM;
    }
    *out = s;
    return OK;
}

enum err filter_server_parse(struct slice text, struct arena *arena, struct filter_server *out)
{
    struct endpoint at;
    if (slice_istarts_with(text, "unix:/") && text.n < sizeof(((struct sockaddr_un *)NULL)->sun_path)) {
        return server_make(slice_sub(text, strlen("unix:"), text.n), slice_str(""), NULL, arena, out);
    }
    if (endpoint_parse(text, 0, &at) != OK || at.port == 0) {
        return ERR_INVAL;
    }
    return server_make(text, slice_str(""), &at, arena, out);
}

enum err filter_server_parse_url(struct slice text, uint16_t default_port, struct arena *arena,
                                 struct filter_server *out)
{
    struct http_url url;
    TRY(http_url_parse_as(text, "http://", default_port, &url));
    if (slice_find(url.path, '?') < url.path.n) {
        return ERR_INVAL;
    }
    const struct endpoint at = {.host = slice_str(url.host), .port = url.port};
    struct slice path = slice_sub(url.path, 0, url.path.n - (url.path.p[url.path.n - 1] == '/'));
    return server_make(url.authority, path, &at, arena, out);
}

enum err filter_server_dns_open(struct dns **out, struct buf *why)
{
    const struct dns_config of_system = {.servers = "", .timeout_ms = FILTER_CONNECT_MS};
    return dns_open(&of_system, out, why);
}

static enum err addresses_find(const struct filter_server *server, struct dns *dns, struct sockaddr_storage *out,
                               size_t *out_n)
{
    struct ip ip;
    struct dns_answer answer;
    SCOPED_ARENA(arena, DNS_ANSWER_BYTES_MAX);
    *out_n = 1;
    if (server->host == NULL) {
        struct sockaddr_un *local = (struct sockaddr_un *)(void *)out;
        *local = (struct sockaddr_un){.sun_family = AF_UNIX};
        memcpy(local->sun_path, server->name, strlen(server->name));
        return OK;
    }
    if (ip_parse(slice_str(server->host), &ip) == OK) {
        out[0] = ip_socket_address(&ip, server->port);
        return OK;
    }
    TRY(dns_lookup(dns, server->host, DNS_HOST, &arena, &answer));
    *out_n = size_min(answer.n_records, ADDRESSES_MAX);
    for (size_t i = 0; i < *out_n; i++) {
        ip = ip_make(answer.records[i].data);
        out[i] = ip_socket_address(&ip, server->port);
    }
    return OK;
}

static enum err connect_to(const struct sockaddr_storage *to, uint64_t until_ms, struct dial **io_dial)
{
    uint64_t left_ms = u64_minus(until_ms, clock_mono_ms(clock_system()));
    dial_free(*io_dial);
    *io_dial = NULL;
    TRY(dial_new(io_dial));
    return dial_connect(*io_dial, to, NULL, u64_min(FILTER_CONNECT_MS, left_ms));
}

enum err filter_server_connect(const struct filter_server *server, struct dns *dns, uint64_t until_ms,
                               struct dial **io_dial, struct buf *why)
{
    struct sockaddr_storage addresses[ADDRESSES_MAX] = {{0}};
    size_t n = 0;
    if (addresses_find(server, dns, addresses, &n) != OK || n == 0) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "DNS has no address for the filter's host name");
    }
    enum err e = ERR_CLOSED;
    for (size_t i = 0; i < n && (e == ERR_CLOSED || e == ERR_TIMEOUT); i++) {
        e = connect_to(&addresses[i], until_ms, io_dial);
    }
    if (e != OK && *io_dial != NULL) {
        return EXPLAIN(why, e, "%s", dial_failure(*io_dial));
    }
    return e;
}
