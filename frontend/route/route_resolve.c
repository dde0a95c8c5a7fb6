#include "frontend/route/route_resolve.h"

#include "frontend/route/dane.h"
#include "frontend/route/route_report.h"
#include "frontend/route/sts.h"
#include "proto/base/minmax.h"

#define PARTIAL_TTL_FACTOR 10
#define PARTIAL_TTL_MS_MAX (2 * 60 * 1000)

_Static_assert(SMARTHOSTS_MAX <= ROUTE_MX_HOSTS_MAX, "smarthosts are a struct route_servers, too");

struct resolution {
    struct router *router;
    const char *domain;
    bool with_own; /* our own hosts are not left out of the MX hosts */
    const struct lookup_cache_item *mx;
    const Pb__Route *route;
};

/* --- MX records --- */

/* NULL without memory. */
static const char *own_hosts_of(const struct resolution *of, struct arena *arena)
{
    const struct router_config *cfg = &of->router->cfg;
    if (of->with_own) {
        return "";
    }
    if (slice_str(cfg->mx_hosts).n == 0) {
        return cfg->hostname;
    }
    return arena_printf(arena, "%s,%s", cfg->hostname, cfg->mx_hosts);
}

static enum err mx_make(const void *arg, struct lookup_cache_item *item)
{
    const struct resolution *of = arg;
    SCOPED_LOOKUP(l, of->router);
    struct route_mx *mx = arena_alloc(&item->arena, sizeof(*mx));
    TRY_ALLOC(mx);
    if (of->domain[0] == '[') {
        TRY(route_mx_from_literal(of->domain, &item->arena, mx));
    } else {
        struct dns_answer answer;
        TRY(route_lookup_query(&l, "", of->domain, DNS_MX, &answer));
        const char *own = own_hosts_of(of, &item->arena);
        TRY_ALLOC(own);
        TRY(route_mx_from_answer(of->domain, &answer, own, &item->arena, mx));
    }
    item->value = mx;
    item->ttl_ms = l.ttl_ms;
    return OK;
}

enum err route_resolve_mx(struct router *r, const char *domain, struct lookup_cache_item **held)
{
    const struct resolution of = {.router = r, .domain = domain};
    return lookup_cache_get(&r->mx_sets, slice_str(domain), mx_make, &of, held);
}

/* The key has the domain's NUL, and so is no domain's. */
enum err route_resolve_mx_with_own(struct router *r, const char *domain, struct lookup_cache_item **held)
{
    const struct resolution of = {.router = r, .domain = domain, .with_own = true};
    return lookup_cache_get(&r->mx_sets, slice_make(domain, strlen(domain) + 1), mx_make, &of, held);
}

/* --- lists of servers --- */

static enum err servers_new(const struct route_mx_host *hosts, size_t n, struct lookup_cache_item *item,
                            struct route_servers **out)
{
    struct route_servers *servers = arena_alloc(&item->arena, sizeof(*servers));
    struct route_server *list = arena_calloc(&item->arena, n, sizeof(*list));
    if (servers == NULL || list == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        list[i].preference = hosts[i].preference;
        list[i].host = arena_strdup(&item->arena, hosts[i].name);
        TRY_ALLOC(list[i].host);
    }
    *servers = (struct route_servers){.list = list, .n = n};
    item->value = servers;
    *out = servers;
    return OK;
}

/* While one server can take the mail, questions that time out may hold it up for a small share of the time only. */
static uint64_t servers_ttl_ms(const struct route_lookup *l, const struct route_servers *servers, uint64_t began_ms)
{
    uint64_t spent_ms = clock_mono_ms(clock_system()) - began_ms;
    for (size_t i = 0; i < servers->n && l->failed; i++) {
        if (servers->list[i].refusal.status == NULL && servers->list[i].facts.dane != ROUTE_DANE_FAILED) {
            return u64_min(ROUTER_FAILURE_TTL_MS + PARTIAL_TTL_FACTOR * spent_ms, PARTIAL_TTL_MS_MAX);
        }
    }
    return l->ttl_ms;
}

static enum err smarthosts_make(const void *arg, struct lookup_cache_item *item)
{
    const struct resolution *of = arg;
    uint64_t began_ms = clock_mono_ms(clock_system());
    struct route_mx_host hosts[SMARTHOSTS_MAX] = {{NULL, 0}};
    size_t n = size_min(of->route->n_smarthosts, SMARTHOSTS_MAX);
    for (size_t i = 0; i < n; i++) {
        hosts[i] = (struct route_mx_host){of->route->smarthosts[i]->host, (uint16_t)i};
    }
    struct route_servers *servers = NULL;
    TRY(servers_new(hosts, n, item, &servers));
    SCOPED_LOOKUP(l, of->router);
    for (size_t i = 0; i < n; i++) {
        route_lookup_smarthost(&l, &servers->list[i]);
    }
    item->ttl_ms = servers_ttl_ms(&l, servers, began_ms);
    return OK;
}

enum err route_resolve_smarthosts(struct router *r, const struct route_rule *transport, struct lookup_cache_item **held)
{
    const struct resolution of = {.router = r, .route = transport->route};
    struct slice key = slice_make(&transport->smarthosts_id, sizeof(transport->smarthosts_id));
    return lookup_cache_get(&r->smarthosts, key, smarthosts_make, &of, held);
}

/* --- MX hosts and their policies --- */

static void prefetch_records(struct route_lookup *l, const char *domain, const struct route_mx *mx)
{
    for (size_t i = 0; i < mx->n_hosts; i++) {
        if (route_mx_is_address(slice_str(mx->hosts[i].name))) {
            continue;
        }
        route_lookup_prefetch(l, "", mx->hosts[i].name, DNS_A);
        route_lookup_prefetch(l, "", mx->hosts[i].name, DNS_AAAA);
    }
    route_lookup_prefetch(l, STS_TXT_PREFIX, domain, DNS_TXT);
    route_lookup_prefetch(l, STS_REPORTS_TXT_PREFIX, domain, DNS_TXT);
}

static void find_hosts(struct route_lookup *l, bool mx_secure, struct arena *arena, struct route_servers *servers)
{
    for (size_t i = 0; i < servers->n; i++) {
        struct route_server *server = &servers->list[i];
        struct dns_answer addresses = route_lookup_host(l, server);
        server->facts.mx_secure = mx_secure;
        if (mx_secure && server->refusal.status == NULL) {
            dane_find(l, &addresses, arena, server);
        }
    }
}

static enum err find_policy(struct route_lookup *l, const char *domain, const struct route_servers *servers,
                            struct sts_result *result)
{
    for (size_t i = 0; i < servers->n; i++) {
        if (route_sts_matters(&servers->list[i])) {
            return sts_find(l, domain, result);
        }
    }
    return OK;
}

static enum err apply_policy(struct route_lookup *l, const char *domain, struct arena *arena,
                             struct route_servers *servers)
{
    struct dns_answer txt;
    struct sts_result sts = {.policy.mode = STS_MODE_NONE};
    servers->reported =
        route_lookup_query(l, STS_REPORTS_TXT_PREFIX, domain, DNS_TXT, &txt) == OK && sts_report_addresses(&txt).n > 0;
    TRY(find_policy(l, domain, servers, &sts));
    if (__atomic_load_n(&l->router->stopped, __ATOMIC_ACQUIRE)) {
        return ERR_SHUTDOWN; /* the failures are not the domain's */
    }
    servers->sts_failure = sts.failure;
    for (size_t i = 0; i < servers->n; i++) {
        struct route_server *server = &servers->list[i];
        server->facts.sts = sts.policy.mode;
        server->facts.sts_covers = sts_policy_covers(&sts.policy, server->host);
        server->facts.sts_unknown = sts.unknown;
    }
    return route_report_describe(servers, sts.policy.text, arena);
}

static enum err mx_servers_make(const void *arg, struct lookup_cache_item *item)
{
    const struct resolution *of = arg;
    const struct route_mx *mx = of->mx->value;
    uint64_t began_ms = clock_mono_ms(clock_system());
    struct route_servers *servers = NULL;
    TRY(servers_new(mx->hosts, mx->n_hosts, item, &servers));
    SCOPED_LOOKUP(l, of->router);
    l.ttl_ms = lookup_cache_left_ms(of->mx);
    if (mx->literal) {
        route_lookup_literal(&l, &servers->list[0]);
    } else {
        prefetch_records(&l, of->domain, mx);
        find_hosts(&l, mx->secure, &item->arena, servers);
        TRY(apply_policy(&l, of->domain, &item->arena, servers));
    }
    item->ttl_ms = servers_ttl_ms(&l, servers, began_ms);
    return OK;
}

enum err route_resolve_servers(struct router *r, const char *domain, const struct lookup_cache_item *mx,
                               struct lookup_cache_item **held)
{
    const struct resolution of = {.router = r, .domain = domain, .mx = mx};
    return lookup_cache_get(&r->mx_servers, slice_str(domain), mx_servers_make, &of, held);
}
