#include "frontend/acme/acme_http.h"

#include "proto/base/explain.h"

#define AUTHORITY_MS 30000
#define NAME_MS 10000

static enum err lookup_failed(const char *name, enum err e, struct buf *why)
{
    return EXPLAIN(why, e, "the DNS look-up of %s failed: %s", name, err_text(e));
}

static enum err authority_find(struct acme *a, struct http_client_request *r, struct buf *why)
{
    struct ip ip;
    struct dns_answer answer;
    SCOPED_ARENA(arena, ACME_ARENA_BYTES);
    if (ip_parse(slice_str(r->host), &ip) == OK) {
        http_request_address(r, ip);
        return OK;
    }
    enum err e = dns_lookup(a->dns, r->host, DNS_HOST, &arena, &answer);
    if (e != OK) {
        return lookup_failed(r->host, e, why);
    }
    for (size_t i = 0; i < answer.n_records; i++) {
        http_request_address(r, ip_make(answer.records[i].data));
    }
    return OK;
}

enum err acme_http_authority(struct acme *a, const char *url, struct slice jose, struct http_response *response,
                             struct buf *why)
{
    struct http_url where;
    if (http_url_parse(slice_str(url), &where) != OK) {
        return EXPLAIN(why, ERR_HERE(ERR_PROTOCOL),
                       "a URL that the ACME server must provide is missing or is not HTTPS");
    }
    struct http_client_request r = {.host = where.host,
                                    .host_field = where.authority,
                                    .port = where.port,
                                    .path = where.path,
                                    .tls = a->tls_client,
                                    .content_type = "application/jose+json",
                                    .content = jose,
                                    .timeout_ms = AUTHORITY_MS,
                                    .stopped = &a->job.job.stopping};
    TRY(authority_find(a, &r, why));
    return http_fetch(&r, response, why);
}

/* A domain's owner chooses these addresses, and servers in our own network may trust what comes from us. IPv6 comes
 * first, as authorities have it. */
static enum err name_find(struct acme *a, struct http_client_request *r, struct buf *why)
{
    static const enum dns_type types[] = {DNS_AAAA, DNS_A};
    size_t n_found = 0;
    SCOPED_ARENA(arena, ACME_ARENA_BYTES);
    dns_prefetch(a->dns, r->host, DNS_A);
    for (size_t t = 0; t < sizeof(types) / sizeof(types[0]); t++) {
        struct dns_answer answer;
        enum err e = dns_lookup(a->dns, r->host, types[t], &arena, &answer);
        if (e != OK) {
            return lookup_failed(r->host, e, why);
        }
        n_found += answer.n_records;
        for (size_t i = 0; i < answer.n_records; i++) {
            struct ip ip = ip_make(answer.records[i].data);
            if (a->cfg.private_addresses || ip_is_public(&ip)) {
                http_request_address(r, ip);
            }
        }
    }
    if (n_found > 0 && r->n_addresses == 0) {
        return EXPLAIN(why, ERR_PERM, "the host has only private or loopback addresses (see acme.private_addresses)");
    }
    return OK;
}

enum err acme_http_name(struct acme *a, const char *name, const char *path, struct http_response *response,
                        struct buf *why)
{
    struct http_client_request r = {.host = name,
                                    .host_field = slice_str(name),
                                    .port = a->cfg.port,
                                    .path = slice_str(path),
                                    .timeout_ms = NAME_MS,
                                    .stopped = &a->job.job.stopping};
    TRY(name_find(a, &r, why));
    return http_fetch(&r, response, why);
}
