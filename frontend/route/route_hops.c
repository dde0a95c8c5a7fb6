#include "frontend/route/route_hops.h"

#include "proto/base/hash.h"
#include "proto/base/minmax.h"

/* Before any server gets more, so that one with many dead addresses does not hide the next. */
#define HOPS_A_SERVER 2
/* Receivers are stricter with IPv6, so it goes first only when some attempts have failed. */
#define IPV6_FIRST_EVERY 4
#define USAGE_DANE_TA 2

struct candidate {
    const struct route_server *server;
    const Pb__Smarthost *smarthost; /* NULL: an MX host */
    uint16_t port;
    struct route_tls_plan plan;
    const struct ip *addresses[2 * ROUTE_FAMILY_ADDRESSES_MAX];
    size_t n_addresses;
    size_t n_hops;
};

struct choice {
    const struct route_attempt *attempt;
    bool any_source;
    const struct ip *sources[2]; /* by ip.v6 */
    const char *helos[2];        /* The EHLO names, indexed by ip.v6. */
    struct route_refusal refusal;
    size_t n_candidates;
};

static uint64_t hash_on(uint64_t so_far, struct slice more)
{
    return (so_far ^ so_far >> 29) * 0x9e3779b97f4a7c15u + hash_table_key(more.p, more.n);
}

/* A sender keeps its address of each family, which greylisting needs. */
static void choose_sources(struct choice *c)
{
    const struct route_rule *rule = c->attempt->source;
    c->helos[0] = c->helos[1] = c->attempt->hostname;
    c->any_source = rule == NULL || rule->route->n_sources == 0;
    if (rule == NULL) {
        return;
    }
    if (rule->route->helo[0] != '\0') {
        c->helos[0] = c->helos[1] = rule->route->helo;
    }
    const char *common_helo = c->helos[0];
    const char *originator = c->attempt->query->originator;
    struct rng of_sender;
    rng_seeded_init(&of_sender, hash_stable(originator, strlen(originator)));
    size_t seen[2] = {0, 0};
    for (size_t i = 0; i < rule->n_sources; i++) {
        const struct ip *ip = &rule->sources[i].ip;
        if (rng_below(&of_sender, ++seen[ip->v6]) == 0) {
            c->sources[ip->v6] = ip;
            c->helos[ip->v6] = rule->sources[i].helo[0] != '\0' ? rule->sources[i].helo : common_helo;
        }
    }
}

static void shuffle_equals(const struct route_servers *servers, struct rng *rng, const struct route_server **out)
{
    size_t first_equal = 0;
    for (size_t i = 0; i < servers->n; i++) {
        if (servers->list[i].preference != servers->list[first_equal].preference) {
            first_equal = i;
        }
        size_t place = first_equal + rng_below(rng, i - first_equal + 1);
        if (place != i) {
            out[i] = out[place];
        }
        out[place] = &servers->list[i];
    }
}

/* The families alternate, each from a random one of its addresses on. */
static void order_addresses(const struct choice *c, struct candidate *candidate)
{
    uint32_t attempt = c->attempt->query->attempt;
    size_t first_family = attempt > 0 && attempt % IPV6_FIRST_EVERY == 0;
    size_t start = (uint16_t)rng_u64(c->attempt->rng);
    for (size_t i = 0; i < 2 * ROUTE_FAMILY_ADDRESSES_MAX; i++) {
        size_t v6 = (first_family + i) % 2;
        const struct route_family *family = &candidate->server->families[v6];
        if (i / 2 < family->n && (c->any_source || c->sources[v6] != NULL)) {
            candidate->addresses[candidate->n_addresses++] = &family->addresses[(start + i / 2) % family->n];
        }
    }
}

static void plan_tls(const struct route_attempt *a, struct candidate *candidate)
{
    if (a->transport->route->n_smarthosts == 0) {
        candidate->plan = route_tls_of_mx(&candidate->server->facts, a->query->flags);
        return;
    }
    candidate->smarthost = a->transport->route->smarthosts[candidate->server->preference];
    if (candidate->smarthost->port != 0) {
        candidate->port = (uint16_t)candidate->smarthost->port;
    }
    candidate->plan = route_tls_of_smarthost(candidate->smarthost, candidate->port, a->query->flags);
}

/* Mail fails for good only if no server's trouble can pass. */
static void note_refusal(struct choice *c, struct route_refusal refusal)
{
    if (c->refusal.status == NULL || refusal.status[0] < c->refusal.status[0]) {
        c->refusal = refusal;
    }
}

static void consider(struct choice *c, const struct route_server *server, struct candidate *candidate)
{
    *candidate = (struct candidate){.server = server, .port = c->attempt->port};
    plan_tls(c->attempt, candidate);
    order_addresses(c, candidate);
    if (server->refusal.status != NULL) {
        note_refusal(c, server->refusal);
    } else if (candidate->plan.refusal.status != NULL) {
        note_refusal(c, candidate->plan.refusal);
    } else if (candidate->n_addresses == 0) {
        note_refusal(c, (struct route_refusal){"4.3.5", "this relay has none of the route's source addresses for the "
                                                        "next server's address family"});
    } else {
        c->n_candidates++;
    }
    if (server->ipv4_unknown) {
        note_refusal(c, (struct route_refusal){"4.4.3", "the DNS look-up of the server's IPv4 addresses failed"});
    }
}

/* Gives each candidate, in order, up to `each` hops in all, and returns what is left. */
static size_t distribute_hops(struct candidate *candidates, size_t n, size_t each, size_t left)
{
    for (size_t i = 0; i < n; i++) {
        size_t more = size_min(size_min(candidates[i].n_addresses, each) - candidates[i].n_hops, left);
        candidates[i].n_hops += more;
        left -= more;
    }
    return left;
}

static enum err hop_set_dane(struct route_hop *hop, const struct route_server *server, struct arena *arena)
{
    struct tlsa *records = arena_dup(arena, server->tlsa, server->n_tlsa * sizeof(*records));
    hop->peer.name = arena_strdup(arena, server->tlsa_name);
    if (records == NULL || hop->peer.name == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < server->n_tlsa; i++) {
        records[i].data.p = arena_dup(arena, records[i].data.p, records[i].data.n);
        TRY_ALLOC(records[i].data.p);
        hop->reuse += hash_on(records[i].usage, records[i].data); /* a sum, since resolvers rotate records */
        if (records[i].usage == USAGE_DANE_TA) { /* the certificate may have been taken for this domain's name */
            hop->reuse += hash_on(0, slice_str(hop->peer.other_name));
        }
    }
    hop->peer.records = records;
    hop->peer.n_records = server->n_tlsa;
    return OK;
}

static enum err hop_set_login(struct route_hop *hop, const Pb__Smarthost *smarthost, struct arena *arena)
{
    hop->user = arena_strdup(arena, smarthost->user);
    hop->password = arena_strdup(arena, smarthost->password);
    if (hop->user == NULL || hop->password == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

/* Sets what all hops to a server have in common. */
static enum err hop_set_server(struct route_hop *hop, const struct candidate *candidate, struct arena *arena)
{
    const struct route_tls_plan *plan = &candidate->plan;
    hop->host = arena_strdup(arena, candidate->server->host);
    TRY_ALLOC(hop->host);
    hop->smarthost = candidate->smarthost != NULL;
    hop->tls = plan->tls;
    hop->policy = plan->policy;
    hop->peer.name = hop->host;
    hop->peer.check = plan->check;
    hop->peer.testing = plan->testing;
    hop->peer.opportunistic = plan->tls == ROUTE_TLS_MAY && plan->check == TLS_CHECK_NONE;
    hop->server = hash_on(hop->server + candidate->port, slice_str(hop->host));
    const uint16_t numbers[] = {candidate->port, (uint16_t)plan->tls, (uint16_t)plan->check};
    hop->reuse = hash_on(hash_on(hop->reuse, slice_str(hop->host)), slice_make(numbers, sizeof(numbers)));
    if (plan->check == TLS_CHECK_DANE) {
        return hop_set_dane(hop, candidate->server, arena);
    }
    if (candidate->smarthost != NULL && candidate->smarthost->user[0] != '\0') {
        return hop_set_login(hop, candidate->smarthost, arena);
    }
    return OK;
}

static void hop_set_address(struct route_hop *hop, const struct choice *c, const struct ip *address, uint16_t port)
{
    const struct ip *source = c->sources[address->v6];
    hop->address = ip_socket_address(address, port);
    hop->reuse = hash_on(hop->reuse, slice_make(address, sizeof(*address)));
    if (source != NULL) {
        hop->source = ip_socket_address(source, 0);
        hop->reuse = hash_on(hop->reuse, slice_make(source, sizeof(*source)));
    }
}

bool route_sts_matters(const struct route_server *server)
{
    enum route_dane dane = server->facts.dane;
    return server->refusal.status == NULL && (dane == ROUTE_DANE_NONE || dane == ROUTE_DANE_UNUSABLE);
}

const char *route_policy_text(const struct route_servers *servers, const struct route_server *server,
                              enum route_policy policy)
{
    const char *text = policy == ROUTE_POLICY_DANE ? server->tlsa_text : servers->sts_text;
    return policy != ROUTE_POLICY_NONE && text != NULL ? text : "";
}

static enum err hop_set_reports(struct route_hop *hop, const struct route_servers *servers,
                                const struct route_server *server, struct arena *arena)
{
    hop->reported = servers->reported;
    hop->policy_text = arena_strdup(arena, route_policy_text(servers, server, hop->policy));
    TRY_ALLOC(hop->policy_text);
    return OK;
}

static enum err write_hops(const struct choice *c, const struct candidate *candidates,
                           const struct route_servers *servers, struct arena *arena, struct route *route)
{
    struct route_hop *hop = arena_alloc(arena, route->n_hops * sizeof(*hop));
    const char *helos[2] = {arena_strdup(arena, c->helos[0]), arena_strdup(arena, c->helos[1])};
    if (hop == NULL || helos[0] == NULL || helos[1] == NULL) {
        return ERR_NOMEM;
    }
    route->hops = hop;
    uint64_t reuse = c->attempt->transport->smarthosts_id;
    uint64_t transport =
        hash_on(c->attempt->transport->smarthosts_id, slice_str(c->any_source ? "" : c->attempt->source->name));
    for (size_t i = 0; i < c->n_candidates && candidates[i].n_hops > 0; i++) {
        struct route_hop common = {.peer.other_name = c->attempt->domain, .reuse = reuse, .server = transport};
        TRY(hop_set_server(&common, &candidates[i], arena));
        TRY(hop_set_reports(&common, servers, candidates[i].server, arena));
        for (size_t k = 0; k < candidates[i].n_hops; k++, hop++) {
            *hop = common;
            hop->helo = helos[candidates[i].addresses[k]->v6];
            hop->reuse = hash_on(hop->reuse, slice_str(hop->helo));
            hop_set_address(hop, c, candidates[i].addresses[k], candidates[i].port);
        }
    }
    return OK;
}

enum err route_hops_make(const struct route_servers *servers, const struct route_attempt *attempt, struct arena *arena,
                         struct route *route)
{
    struct choice c = {.attempt = attempt};
    const struct route_server *order[ROUTE_MX_HOSTS_MAX] = {NULL};
    struct candidate candidates[ROUTE_MX_HOSTS_MAX];
    choose_sources(&c);
    shuffle_equals(servers, attempt->rng, order);
    for (size_t i = 0; i < servers->n; i++) {
        consider(&c, order[i], &candidates[c.n_candidates]);
    }
    route->status = c.refusal.status;
    route->text = c.refusal.text;
    if (c.n_candidates == 0) {
        return OK;
    }
    size_t hops_max = size_max(ROUTE_MX_HOPS_MAX, HOPS_A_SERVER * attempt->transport->route->n_smarthosts);
    size_t left = distribute_hops(candidates, c.n_candidates, HOPS_A_SERVER, hops_max);
    route->n_hops = hops_max - distribute_hops(candidates, c.n_candidates, hops_max, left);
    return write_hops(&c, candidates, servers, arena, route);
}
