#include "frontend/smtp/session/smtp_verify.h"

#include "proto/base/networks.h"
#include "frontend/verify/spf/spf.h"

bool smtp_verify_wanted(const struct smtp_session *s)
{
    return s->cfg->verify_dns != NULL && smtp_session_from_outside(s);
}

static struct ip client_ip(const struct smtp_session *s)
{
    struct network_address client = network_address_of(conn_peer_addr(s->conn));
    return ip_make(slice_make(client.b, sizeof(client.b)));
}

bool smtp_verify_client_is_public(const struct smtp_session *s)
{
    const struct ip ip = client_ip(s);
    return ip_is_public(&ip);
}

struct dns_resolver smtp_verify_resolver(const struct smtp_session *s)
{
    const struct ip ip = client_ip(s);
    return dns_resolver_make(s->cfg->verify_dns, ip_client(&ip), s->cfg->verify_ms);
}

static struct spf_query spf_query_of(const struct smtp_session *s)
{
    return (struct spf_query){.ip = client_ip(s), .helo = s->helo, .sender = s->envelope.reverse_path};
}

void smtp_verify_mail(struct smtp_session *s)
{
    if (smtp_verify_wanted(s)) {
        struct dns_resolver dns = smtp_verify_resolver(s);
        struct spf_query query = spf_query_of(s);
        spf_prefetch(&dns.resolver, &query);
    }
}

const struct spf_result *smtp_verify_spf(struct smtp_session *s)
{
    if (s->envelope.spf != NULL || !smtp_verify_wanted(s)) {
        return s->envelope.spf;
    }
    struct spf_result *result = arena_alloc(&s->arena, sizeof(*result));
    if (result != NULL) {
        struct dns_resolver dns = smtp_verify_resolver(s);
        struct spf_query query = spf_query_of(s);
        spf_check(&dns.resolver, &query, &s->arena, result);
    }
    s->envelope.spf = result;
    return result;
}
