#include "frontend/route/router.h"

#include "frontend/route/router_internal.h"
#include "frontend/route/tls_counter.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/rng.h"
#include "proto/mail/queue.h"

#define MIB (1024 * 1024)

static enum err default_transport_make(struct router *r, struct buf *why)
{
    Pb__Route *route = arena_alloc(&r->arena, sizeof(*route));
    TRY_ALLOC(route);
    pb__route__init(route);
    enum err e = smarthosts_parse(&r->cfg.smarthosts, &r->arena, route, why);
    if (e != OK) {
        return EXPLAIN(why, e, " (relay.smarthost, relay.tls, relay.user, relay.password_file)");
    }
    return route_rule_make(r->cfg.smarthosts.list, route, &r->arena, &r->default_transport);
}

static enum err resolvers_open(struct router *r, struct buf *why)
{
    r->cfg.dns.probes = true;
    TRY(dns_open(&r->cfg.dns, &r->dns, why));
    if (!r->cfg.smarthosts_by_system) {
        r->smarthost_dns = r->dns;
        return OK;
    }
    const struct dns_config of_system = {.servers = "", .timeout_ms = r->cfg.dns.timeout_ms};
    return dns_open(&of_system, &r->smarthost_dns, why);
}

static enum err router_start(struct router *r, struct buf *why)
{
    TRY(default_transport_make(r, why));
    enum err e = tls_client_new(r->cfg.authorities, &r->tls, why);
    if (e != OK) {
        return EXPLAIN(why, e, " (relay.authorities)");
    }
    TRY(resolvers_open(r, why));
    return tls_counter_open(r->cfg.backend, &r->counter);
}

enum err router_new(const struct router_config *cfg, struct router **out, struct buf *why)
{
    struct router *r = mem_zalloc(sizeof(*r));
    TRY_ALLOC(r);
    r->cfg = *cfg;
    r->shuffle_seed = rng_u64(rng_system());
    arena_init(&r->arena, MIB);
    lookup_cache_init(&r->table, clock_system(), 256 * MIB);
    lookup_cache_init(&r->mx_sets, clock_system(), 16 * MIB);
    lookup_cache_init(&r->mx_servers, clock_system(), 16 * MIB);
    lookup_cache_init(&r->smarthosts, clock_system(), 4 * MIB);
    lookup_cache_init(&r->policies, clock_system(), 8 * MIB);
    enum err e = router_start(r, why);
    if (e != OK) {
        router_free(r);
        return e;
    }
    *out = r;
    return OK;
}

void router_stop(struct router *r)
{
    __atomic_store_n(&r->stopped, true, __ATOMIC_RELEASE);
    dns_stop(r->dns);
    dns_stop(r->smarthost_dns);
}

void router_free(struct router *r)
{
    if (r == NULL) {
        return;
    }
    report_counter_close(r->counter);
    if (r->smarthost_dns != r->dns) {
        dns_close(r->smarthost_dns);
    }
    dns_close(r->dns);
    tls_client_free(r->tls);
    lookup_cache_fini(&r->table);
    lookup_cache_fini(&r->mx_sets);
    lookup_cache_fini(&r->mx_servers);
    lookup_cache_fini(&r->smarthosts);
    lookup_cache_fini(&r->policies);
    arena_fini(&r->arena);
    mem_free(r);
}

struct tls_client *router_tls(struct router *r)
{
    return r->tls;
}

void router_count_tls(struct router *r, const struct route_query *q, const struct route_hop *hop,
                      enum tls_verdict verdict)
{
    if (hop->smarthost || (q->flags & QUEUE_FLAG_TLS_OPTIONAL) != 0) {
        return; /* the domain's policy was not looked at */
    }
    const struct tls_event event = {.domain = hop->peer.other_name,
                                    .host = hop->host,
                                    .policy = hop->policy,
                                    .failure = tls_counter_failure(verdict),
                                    .reported = hop->reported && !q->bounce,
                                    .policy_text = hop->policy_text,
                                    .source = &hop->source,
                                    .address = &hop->address};
    tls_counter_add(r->counter, &event);
}
