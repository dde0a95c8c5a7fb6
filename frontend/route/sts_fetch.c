#include "frontend/route/sts_fetch.h"

#include <inttypes.h>

#include "frontend/http/http_client.h"
#include "frontend/route/route_lookup.h"
#include "proto/base/explain.h"

#define FETCH_MS 20000

static enum err get_document(struct router *r, const struct route_server *server, struct buf *text, struct buf *why)
{
    struct http_response response = {.body = text};
    struct http_client_request request = {.host = server->host,
                                          .host_field = slice_str(server->host),
                                          .port = r->cfg.sts_port,
                                          .path = slice_str("/.well-known/mta-sts.txt"),
                                          .tls = r->tls,
                                          .timeout_ms = FETCH_MS,
                                          .stopped = &r->stopped};
    for (size_t i = 0; i < 2 * HTTP_ADDRESSES_A_FAMILY; i++) { /* the families alternate */
        if (i / 2 < server->families[i % 2].n) {
            http_request_address(&request, server->families[i % 2].addresses[i / 2]);
        }
    }
    TRY(http_fetch(&request, &response, why));
    if (response.status != 200) {
        return EXPLAIN(why, ERR_HERE(ERR_PROTOCOL), "HTTP status %" PRIu64, response.status);
    }
    if (!response.plain_text) {
        return EXPLAIN(why, ERR_HERE(ERR_PROTOCOL), "the Content-Type of the MTA-STS policy is not text/plain");
    }
    return OK;
}

enum err sts_fetch(struct router *r, const char *domain, struct buf *text, struct buf *why)
{
    SCOPED_LOOKUP(l, r);
    struct route_server server = {.host = arena_printf(&l.scratch, "mta-sts.%s", domain)};
    TRY_ALLOC(server.host);
    route_lookup_prefetch(&l, "", server.host, DNS_AAAA);
    (void)route_lookup_host(&l, &server);
    if (server.refusal.status != NULL) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "%s: %s", server.host, server.refusal.text);
    }
    return get_document(r, &server, text, why);
}
