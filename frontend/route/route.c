#include "frontend/route/route.h"

#include "frontend/backend/settings.h"
#include "frontend/route/route_report.h"
#include "frontend/route/route_resolve.h"
#include "frontend/route/route_table.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"

#define DIRECTORY_BYTES_MAX (1024 * 1024)

/* One call of router_find. */
struct search {
    struct router *router;
    const struct route_query *query;
    struct arena *arena;
    struct route_mail mail;
    struct lookup_cache_item *table, *mx, *servers;
    const struct route_rule *rules[ROUTE_TOPICS]; /* NULL: no rule decides it */
    struct route route;
};

static void search_fini(struct search *s)
{
    lookup_cache_release(&s->table);
    lookup_cache_release(&s->mx);
    lookup_cache_release(&s->servers);
}

/* Ends the search with a route that has no hops. */
static enum err no_route(struct search *s, const char *status, const char *text)
{
    s->route.status = status;
    s->route.text = text;
    return ERR_UNAVAILABLE;
}

/* A name that has no spelling in ASCII stays as it is: it fits no pattern, and DNS does not have it. */
static enum err ascii_domain(const char *domain, struct arena *arena, const char **out)
{
    struct slice ascii = slice_str(domain);
    if (idn_to_ascii(arena, ascii, &ascii) == ERR_NOMEM) {
        return ERR_NOMEM;
    }
    const char *text = arena_slice_str(arena, ascii);
    TRY_ALLOC(text);
    *out = text;
    return OK;
}

static enum err describe_mail(struct search *s)
{
    struct mail_address originator = mail_address_split_str(s->query->originator);
    s->mail.kind = s->query->kind;
    s->mail.from_domain = "";
    if (originator.has_at) {
        s->mail.from_user = originator.local;
        TRY(ascii_domain(mail_address_domain(s->query->originator), s->arena, &s->mail.from_domain));
    }
    return ascii_domain(s->query->domain, s->arena, &s->mail.to_domain);
}

bool router_has_mx_host(const struct router *r, struct slice name)
{
    return route_mx_is_among(name, r->cfg.mx_hosts);
}

enum err router_domain_ends_here(struct router *r, const char *domain, bool *out)
{
    const Pb__ReadResolveResult *found;
    const Pb__Setting *relayed = NULL;
    SCOPED_ARENA(arena, DIRECTORY_BYTES_MAX);
    const char *postmaster = arena_printf(&arena, "postmaster@%s", domain);
    TRY_ALLOC(postmaster);
    *out = false;
    if (!backend_has(r->cfg.backend, FEATURE_PENDING_DOMAINS)) {
        return OK;
    }
    TRY(backend_resolve(r->cfg.backend, slice_str(postmaster), &arena, &found));
    if (found->kind != PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL) {
        TRY(settings_get(r->cfg.backend, PB__SETTING_KIND__SETTING_RECIPIENTS, found->domain, &arena, &relayed));
        *out = relayed == NULL;
    }
    return OK;
}

static enum err resolve_mx(struct search *s)
{
    bool ends_here = false;
    TRY(route_resolve_mx(s->router, s->mail.to_domain, &s->mx));
    if (((const struct route_mx *)s->mx->value)->loops) {
        TRY(router_domain_ends_here(s->router, s->mail.to_domain, &ends_here));
    }
    if (!ends_here) {
        return OK;
    }
    lookup_cache_release(&s->mx);
    return route_resolve_mx_with_own(s->router, s->mail.to_domain, &s->mx);
}

static enum err need_mx(struct search *s)
{
    if (s->mx != NULL) {
        return OK;
    }
    enum err e = resolve_mx(s);
    if (e == ERR_TIMEOUT) {
        return no_route(s, "4.4.3", "the DNS look-up of the domain's MX records timed out");
    }
    if (e != OK) {
        return no_route(s, "4.4.3", "the DNS look-up of the domain's MX records failed");
    }
    return OK;
}

/* DNS is asked only when a rule depends on it, so mail for a smarthost needs none. */
static enum err choose_rule(struct search *s, enum route_topic topic)
{
    const struct route_table *table = s->table->value;
    LIST_FOREACH (it, &table->by_topic[topic]) {
        const struct route_rule *rule = &LIST_ENTRY(it, struct route_table_entry, node)->rule;
        bool fits = route_fits_mail(rule->route, &s->mail);
        if (fits && rule->route->n_site > 0) {
            TRY(need_mx(s));
            fits = route_fits_site(rule->route, s->mx->value);
        }
        if (fits) {
            s->rules[topic] = rule;
            break;
        }
    }
    return OK;
}

static struct route_limits limits_of(const struct route_rule *rule)
{
    if (rule == NULL) {
        return (struct route_limits){0, 0};
    }
    return (struct route_limits){rule->route->connections_max, rule->route->messages_minute};
}

/* Receivers limit and block by source address, so mail from addresses of its own is a site of its own. */
static enum err set_site(struct search *s, const char *servers_name)
{
    const struct route_rule *source = s->rules[ROUTE_TOPIC_SOURCE];
    if (source != NULL && source->route->n_sources > 0) {
        s->route.site_name = arena_printf(s->arena, "%s+%s", servers_name, source->name);
    } else {
        s->route.site_name = arena_strdup(s->arena, servers_name);
    }
    TRY_ALLOC(s->route.site_name);
    return OK;
}

static enum err find_smarthosts(struct search *s)
{
    const struct route_rule *transport = s->rules[ROUTE_TOPIC_TRANSPORT];
    s->route.site_limits = limits_of(transport);
    TRY(set_site(s, transport->name));
    return route_resolve_smarthosts(s->router, transport, &s->servers);
}

static enum err find_mx_hosts(struct search *s)
{
    TRY(need_mx(s));
    const struct route_mx *mx = s->mx->value;
    if (mx->refusal.status != NULL) {
        return no_route(s, mx->refusal.status, mx->refusal.text);
    }
    TRY(choose_rule(s, ROUTE_TOPIC_SITE_LIMITS));
    s->route.site_limits = limits_of(s->rules[ROUTE_TOPIC_SITE_LIMITS]);
    TRY(set_site(s, mx->site_name));
    if (route_resolve_servers(s->router, s->mail.to_domain, s->mx, &s->servers) != OK) {
        return no_route(s, "4.3.0", "the stored MTA-STS policies cannot be read");
    }
    bool optional = (s->query->flags & QUEUE_FLAG_TLS_OPTIONAL) != 0; /* else each TLS report would cause the next */
    if (!optional && !s->query->bounce) {
        route_report_count_failures((struct route_servers *)s->servers->value, s->mail.to_domain, s->router->counter);
    }
    return OK;
}

static enum err choose_hops(struct search *s)
{
    struct rng rng;
    rng_seeded_init(&rng, __atomic_add_fetch(&s->router->shuffle_seed, 1, __ATOMIC_RELAXED));
    const struct route_attempt attempt = {.query = s->query,
                                          .domain = s->mail.to_domain,
                                          .transport = s->rules[ROUTE_TOPIC_TRANSPORT],
                                          .source = s->rules[ROUTE_TOPIC_SOURCE],
                                          .hostname = s->router->cfg.hostname,
                                          .port = s->router->cfg.port,
                                          .rng = &rng};
    return route_hops_make(s->servers->value, &attempt, s->arena, &s->route);
}

static enum err choose_signatures(struct search *s)
{
    TRY(choose_rule(s, ROUTE_TOPIC_DKIM));
    const struct route_rule *rule = s->rules[ROUTE_TOPIC_DKIM];
    if (rule == NULL || route_dkim_parse(rule->route->dkim, &s->route.dkim) != OK) {
        s->route.dkim = s->router->cfg.dkim;
    }
    return OK;
}

static enum err search_run(struct search *s)
{
    TRY(describe_mail(s));
    s->route.site_name = s->mail.to_domain;
    if (route_table_get(s->router, &s->table) != OK) {
        return no_route(s, "4.3.0", "the routes cannot be read");
    }
    s->rules[ROUTE_TOPIC_TRANSPORT] = &s->router->default_transport;
    TRY(choose_rule(s, ROUTE_TOPIC_TRANSPORT));
    TRY(choose_rule(s, ROUTE_TOPIC_SOURCE));
    TRY(choose_rule(s, ROUTE_TOPIC_DOMAIN_LIMITS));
    TRY(choose_signatures(s));
    s->route.domain_limits = limits_of(s->rules[ROUTE_TOPIC_DOMAIN_LIMITS]);
    if (s->rules[ROUTE_TOPIC_TRANSPORT]->route->n_smarthosts > 0) {
        TRY(find_smarthosts(s));
    } else {
        TRY(find_mx_hosts(s));
    }
    return choose_hops(s);
}

enum err router_find(struct router *r, const struct route_query *q, struct arena *arena, struct route *out)
{
    SCOPED(search_fini) struct search s = {.router = r, .query = q, .arena = arena};
    enum err e = search_run(&s);
    if (__atomic_load_n(&r->stopped, __ATOMIC_ACQUIRE)) {
        return ERR_SHUTDOWN; /* look-ups that were cut short may have hidden a policy */
    }
    if (s.route.status == NULL) {
        TRY(e);
    }
    s.route.site = queue_site_of(slice_str(s.route.site_name));
    *out = s.route;
    return OK;
}
