/* From a source's server to a connection: its addresses, and whom its certificate must come from. */
#include <pthread.h>

#include "frontend/dns/dns.h"
#include "frontend/dns/endpoint.h"
#include "frontend/source/source_internal.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define ADDRESSES_MAX 4
#define CONNECT_MS 5000
#define HANDSHAKE_MS 10000

enum err sources_open(const struct sources_config *cfg, struct sources **out)
{
    struct sources *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->cfg = *cfg;
    (void)pthread_mutex_init(&s->lock, NULL);
    enum err e = tls_clients_open(cfg->authorities, &s->verifying);
    if (e != OK) {
        sources_close(s);
        return e;
    }
    *out = s;
    return OK;
}

void sources_close(struct sources *s)
{
    if (s == NULL) {
        return;
    }
    tls_clients_close(s->verifying);
    tls_client_free(s->unverifying);
    dns_close(s->dns);
    for (size_t i = 0; i < SOURCE_TOKENS; i++) {
        source_token_wipe(&s->tokens[i]);
    }
    (void)pthread_mutex_destroy(&s->lock);
    mem_free(s);
}

/* --- TLS --- */

/* A source whose certificate is not checked needs no authorities, which the system may lack. */
static enum err tls_client_of(struct sources *s, const Pb__Source *source, struct tls_client **out, struct buf *why)
{
    enum err e = OK;
    if (source->tls == PB__SOURCE__TLS__VERIFY) {
        return tls_clients_get(s->verifying, slice_make(source->ca.data, source->ca.len), out, why);
    }
    (void)pthread_mutex_lock(&s->lock);
    if (s->unverifying == NULL) {
        e = tls_client_new(NULL, &s->unverifying, why);
    }
    *out = s->unverifying;
    (void)pthread_mutex_unlock(&s->lock);
    return e;
}

enum err source_start_tls(struct sources *s, const Pb__Source *source, const Pb__SourceServer *server,
                          struct dial *dial, struct buf *why)
{
    struct tls_client *client = NULL;
    enum tls_verdict verdict;
    struct tls_peer peer = {.name = server->host, .opportunistic = source->tls == PB__SOURCE__TLS__MAY};
    if (source->tls == PB__SOURCE__TLS__VERIFY) {
        peer.check = TLS_CHECK_PKIX;
    }
    TRY(tls_client_of(s, source, &client, why));
    enum err e = dial_start_tls(dial, client, &peer, HANDSHAKE_MS, &verdict);
    if (e != OK) {
        return EXPLAIN(why, e, "TLS has failed: %s", dial_failure(dial));
    }
    return OK;
}

/* --- addresses --- */

/* Only the system's resolvers know the names of a private network. */
static enum err resolver_get(struct sources *s, struct dns **out, struct buf *why)
{
    const struct dns_config of_system = {.servers = "", .timeout_ms = CONNECT_MS};
    enum err e = OK;
    (void)pthread_mutex_lock(&s->lock);
    if (s->dns == NULL) {
        e = dns_open(&of_system, &s->dns, why);
    }
    *out = s->dns;
    (void)pthread_mutex_unlock(&s->lock);
    return e;
}

static enum err server_addresses(struct sources *s, const char *host, struct ip *out, size_t *out_n, struct buf *why)
{
    struct dns *dns;
    struct dns_answer answer;
    SCOPED_ARENA(arena, DNS_ANSWER_BYTES_MAX);
    if (ip_parse(slice_str(host), &out[0]) == OK) {
        *out_n = 1;
        return OK;
    }
    TRY(resolver_get(s, &dns, why));
    if (dns_lookup(dns, host, DNS_HOST, &arena, &answer) != OK || answer.n_records == 0) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "DNS has no address for %s", host);
    }
    *out_n = size_min(answer.n_records, ADDRESSES_MAX);
    for (size_t i = 0; i < *out_n; i++) {
        out[i] = ip_make(answer.records[i].data);
    }
    return OK;
}

enum err source_connect(struct sources *s, const Pb__Source *source, const Pb__SourceServer *server,
                        struct dial **io_dial, struct buf *why)
{
    struct ip ips[ADDRESSES_MAX];
    size_t n = 0;
    enum err e = ERR_CLOSED;
    TRY(server_addresses(s, server->host, ips, &n, why));
    for (size_t i = 0; i < n && e != OK; i++) {
        struct sockaddr_storage to = ip_socket_address(&ips[i], (uint16_t)server->port);
        dial_free(*io_dial);
        *io_dial = NULL;
        TRY(dial_new(io_dial));
        e = dial_connect(*io_dial, &to, NULL, CONNECT_MS);
    }
    if (e != OK) {
        return EXPLAIN(why, e, "no connection to %s port %u: %s", server->host, server->port, dial_failure(*io_dial));
    }
    if (server->implicit_tls) {
        return source_start_tls(s, source, server, *io_dial, why);
    }
    return OK;
}
