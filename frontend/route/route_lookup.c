#include "frontend/route/route_lookup.h"

#include <stdio.h>

#include "frontend/dns/dns_packet.h"
#include "proto/base/minmax.h"
#include "proto/message/domain_name.h"

#define SCRATCH_BYTES_MAX (1024 * 1024)
#define TTL_MS_MAX (5 * 60 * 1000)

/* With room for one byte too many, so that a name that was cut is not valid. */
struct full_name {
    char text[DNS_NAME_BYTES_MAX + 2];
};

static struct full_name full_name(const char *prefix, const char *name)
{
    struct full_name full;
    (void)snprintf(full.text, sizeof(full.text), "%s%s", prefix, name);
    return full;
}

struct route_lookup route_lookup_make(struct router *r)
{
    struct route_lookup l = {.router = r, .ttl_ms = TTL_MS_MAX};
    arena_init(&l.scratch, SCRATCH_BYTES_MAX);
    return l;
}

void route_lookup_fini(struct route_lookup *l)
{
    arena_fini(&l->scratch);
}

static struct dns *resolver_for(const struct route_lookup *l, enum dns_type type)
{
    if (type == DNS_HOST) {
        return l->router->smarthost_dns;
    }
    return l->router->dns;
}

enum err route_lookup_query(struct route_lookup *l, const char *prefix, const char *name, enum dns_type type,
                            struct dns_answer *out)
{
    struct full_name full = full_name(prefix, name);
    if (!domain_name_valid(slice_str(full.text), DOMAIN_DNS)) {
        *out = (struct dns_answer){.name = name, .no_name = true};
        return OK;
    }
    enum err e = dns_lookup(resolver_for(l, type), full.text, type, &l->scratch, out);
    if (e != OK) {
        l->failed = true;
        l->ttl_ms = u64_min(l->ttl_ms, ROUTER_FAILURE_TTL_MS);
        return e;
    }
    l->ttl_ms = u64_min(l->ttl_ms, (uint64_t)out->ttl_s * 1000);
    return OK;
}

void route_lookup_prefetch(struct route_lookup *l, const char *prefix, const char *name, enum dns_type type)
{
    struct full_name full = full_name(prefix, name);
    if (domain_name_valid(slice_str(full.text), DOMAIN_DNS)) {
        dns_prefetch(resolver_for(l, type), full.text, type);
    }
}

static void add_address(struct route_server *server, struct ip ip)
{
    struct route_family *family = &server->families[ip.v6];
    if (family->n < ROUTE_FAMILY_ADDRESSES_MAX) {
        family->addresses[family->n++] = ip;
    }
    server->refusal = (struct route_refusal){NULL, NULL};
}

/* The domain's owner chooses these addresses, and servers in our own network may trust what comes from us. */
static void add_public_address(const struct route_lookup *l, struct route_server *server, struct ip ip)
{
    if (l->router->cfg.private_mx || ip_is_public(&ip)) {
        add_address(server, ip);
    } else if (server->refusal.status != NULL) {
        server->refusal.text = "the domain's server has only private or loopback addresses";
    }
}

void route_lookup_smarthost(struct route_lookup *l, struct route_server *server)
{
    struct ip ip;
    struct dns_answer answer;
    if (ip_parse(slice_str(server->host), &ip) == OK) {
        add_address(server, ip);
        return;
    }
    if (route_lookup_query(l, "", server->host, DNS_HOST, &answer) != OK) {
        server->refusal = (struct route_refusal){"4.4.3", "the DNS look-up of the smarthost failed"};
        return;
    }
    server->refusal = (struct route_refusal){"4.4.4", "the name of the smarthost has no address"};
    for (size_t i = 0; i < answer.n_records; i++) {
        add_address(server, ip_make(answer.records[i].data));
    }
}

static const struct route_refusal no_address = {"5.4.4", "the domain has no server with an address"};

void route_lookup_literal(const struct route_lookup *l, struct route_server *server)
{
    struct ip ip;
    server->refusal = no_address;
    if (ip_parse(slice_str(server->host), &ip) == OK) {
        add_public_address(l, server, ip);
    }
}

struct dns_answer route_lookup_host(struct route_lookup *l, struct route_server *server)
{
    static const enum dns_type types[] = {DNS_A, DNS_AAAA};
    struct dns_answer first = {.name = server->host};
    bool failed = false;
    if (route_mx_is_address(slice_str(server->host))) {
        route_lookup_literal(l, server);
        return first;
    }
    server->refusal = no_address;
    for (size_t t = 0; t < sizeof(types) / sizeof(types[0]); t++) {
        struct dns_answer answer = {.name = server->host};
        if (route_lookup_query(l, "", server->host, types[t], &answer) != OK) {
            failed = true;
            server->ipv4_unknown |= types[t] == DNS_A;
        }
        for (size_t i = 0; i < answer.n_records; i++) {
            add_public_address(l, server, ip_make(answer.records[i].data));
        }
        if (first.n_records == 0) {
            first = answer;
        }
    }
    if (failed && server->refusal.status != NULL) {
        server->refusal = (struct route_refusal){"4.4.3", "the DNS look-up of the domain's server failed"};
    }
    return first;
}
