/* The reputation of an address in DNS: its DNSBL and DNSWL listings, and FCrDNS. */
#include "frontend/abuse/abuse_internal.h"
#include "frontend/dns/reverse.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"

#define ARENA_BYTES (2 * DNS_ANSWER_BYTES_MAX + 64 * 1024)
#define RECHECK_MS (10 * COUNT_MINUTE_MS)
#define ZONES_BYTES_MAX 1024

#define LIST_METRIC(var, result)                                                                                       \
    METRIC_COUNTER_L(var, "pillarbox_guard_dns_list_answers_total",                                                    \
                     "Number of answers from DNSBLs and DNSWLs, by result.", "result=\"" result "\"")

LIST_METRIC(metric_listed, "listed");
LIST_METRIC(metric_unlisted, "not_listed");
LIST_METRIC(metric_failed, "failed");

static struct ip ip_of(const struct network_address *a)
{
    return ip_make(slice_make(a->b, sizeof(a->b)));
}

/* --- lists --- */

/* One line a minute for each list. */
static void list_failed(struct abuse *g, const struct dnsbl *l, const char *why)
{
    metric_inc(&metric_failed);
    if (abuse_count_event(g, ABUSE_TOPIC_LOGGED, l->zone, COUNT_MINUTE_MS) == 1) {
        log_warn("guard.list_failed",
                 "a DNSBL returns no usable answer, so clients are treated as not listed in that DNSBL",
                 LOG_SLICE("list", l->zone), LOG_STR("why", why));
    }
}

static bool list_has(struct abuse *g, const struct dnsbl *l, const struct network_address *a)
{
    char name[DNS_NAME_BYTES_MAX + 1];
    struct dns_answer answer;
    SCOPED_ARENA(arena, ARENA_BYTES);
    const struct ip ip = ip_of(a);
    enum err e = dns_lookup(g->dns, dns_reverse_name(&ip, l->zone, name), DNS_A, &arena, &answer);
    if (e != OK) {
        list_failed(g, l, err_text(e));
        return false;
    }
    enum dnsbl_listing listing = dnsbl_read(l, &answer);
    if (listing == DNSBL_LISTING_ERROR) {
        list_failed(g, l, "the list returned an error code; it may refuse queries from this resolver");
        return false;
    }
    metric_inc(listing == DNSBL_LISTING_YES ? &metric_listed : &metric_unlisted);
    return listing == DNSBL_LISTING_YES;
}

static void lists_prefetch(struct abuse *g, const struct network_address *a)
{
    char name[DNS_NAME_BYTES_MAX + 1];
    const struct ip ip = ip_of(a);
    for (size_t i = 0; i < g->cfg.lists.n; i++) {
        dns_prefetch(g->dns, dns_reverse_name(&ip, g->cfg.lists.list[i].zone, name), DNS_A);
    }
}

static int32_t lists_weigh(struct abuse *g, const struct network_address *a)
{
    char ip[INET6_ADDRSTRLEN];
    int32_t weight = 0;
    SCOPED_BUF(zones, ZONES_BYTES_MAX);
    for (const struct dnsbl *l = g->cfg.lists.list; l < g->cfg.lists.list + g->cfg.lists.n; l++) {
        if (list_has(g, l, a)) {
            weight += l->weight;
            (void)!buf_printf(&zones, "%s%.*s", zones.len > 0 ? " " : "", (int)l->zone.n, (const char *)l->zone.p);
        }
    }
    if (weight > 0) {
        log_info("guard.listed", "a client is listed in DNSBLs", LOG_STR("ip", network_address_text(a, ip)),
                 LOG_SLICE("lists", buf_slice(&zones)), LOG_I64("weight", weight));
    }
    return weight;
}

/* --- the reverse name --- */

/* False also when DNS fails. */
static bool lacks_fcrdns(struct abuse *g, const struct network_address *a)
{
    char name[DNS_NAME_BYTES_MAX + 1];
    const struct ip ip = ip_of(a);
    return dns_fcrdns_name(g->dns, &ip, name) == ERR_NOTFOUND;
}

/* --- both --- */

void abuse_reputation_prefetch(struct abuse *g, const struct network_address *a)
{
    const struct ip ip = ip_of(a);
    lists_prefetch(g, a);
    if (g->cfg.greylist_suspects) {
        dns_fcrdns_name_prefetch(g->dns, &ip);
    }
}

enum abuse_reputation abuse_reputation(struct abuse *g, const struct network_address *a)
{
    abuse_reputation_prefetch(g, a); /* answers may have expired since the client came */
    int32_t weight = lists_weigh(g, a);
    if (weight < 0) {
        return ABUSE_REPUTATION_DNSWL;
    }
    if (weight > 0) {
        return weight >= g->cfg.refuse_weight ? ABUSE_REPUTATION_REFUSED : ABUSE_REPUTATION_LISTED;
    }
    if (g->cfg.greylist_suspects && lacks_fcrdns(g, a)) {
        return ABUSE_REPUTATION_NO_FCRDNS;
    }
    return ABUSE_REPUTATION_CLEAN;
}

/* --- allowlisted clients --- */

void abuse_recheck(struct abuse *g, const struct network_address *a)
{
    if (g->cfg.lists.n == 0 || abuse_count_event(g, ABUSE_TOPIC_RECHECKED, network_address_client(a), RECHECK_MS) > 1) {
        return;
    }
    pthread_mutex_lock(&g->lock);
    if (g->n_rechecks < ABUSE_RECHECKS_MAX) {
        g->rechecks[g->n_rechecks++] = *a;
    }
    pthread_mutex_unlock(&g->lock);
}

void abuse_recheck_round(struct abuse *g)
{
    struct network_address due[ABUSE_RECHECKS_MAX];
    pthread_mutex_lock(&g->lock);
    size_t n = g->n_rechecks;
    memcpy(due, g->rechecks, n * sizeof(due[0]));
    g->n_rechecks = 0;
    pthread_mutex_unlock(&g->lock);
    for (size_t i = 0; i < n; i++) {
        lists_prefetch(g, &due[i]);
    }
    for (size_t i = 0; i < n && !job_stopping(&g->rechecker); i++) {
        if (lists_weigh(g, &due[i]) >= g->cfg.refuse_weight) {
            abuse_allowlist_remove(g, &due[i], "DNS lists");
        }
    }
}
