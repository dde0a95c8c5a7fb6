/* What DNS says of an address: the lists, and whether it has a name that leads back to it. */
#include "frontend/guard/guard_internal.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"

#define ARENA_BYTES (2 * DNS_ANSWER_BYTES_MAX + 64 * 1024)
#define NAMES_MAX 3 /* PTR records that are followed */
#define RECHECK_MS (10 * COUNT_MINUTE_MS)
#define ZONES_BYTES_MAX 1024

#define LIST_METRIC(var, result)                                                                                       \
    METRIC_COUNTER_L(var, "pillarbox_guard_dns_list_answers_total", "Answers of DNS lists", "result=\"" result "\"")

LIST_METRIC(metric_listed, "listed");
LIST_METRIC(metric_unlisted, "not_listed");
LIST_METRIC(metric_failed, "failed");

/* --- lists --- */

/* One line a minute for each list. */
static void list_failed(struct guard *g, const struct dns_list *l, const char *why)
{
    metric_inc(&metric_failed);
    if (guard_tick(g, GUARD_TOPIC_LOGGED, l->zone, COUNT_MINUTE_MS) == 1) {
        log_warn("guard.list_failed", "a DNS list gives no usable answer, so clients count as not listed",
                 LOG_SLICE("list", l->zone), LOG_STR("why", why));
    }
}

static bool list_has(struct guard *g, const struct dns_list *l, const struct network_address *a)
{
    char name[DNS_NAME_BYTES_MAX + 1];
    struct dns_answer answer;
    SCOPED_ARENA(arena, ARENA_BYTES);
    enum err e = dns_lookup(g->dns, dns_reverse_name(a, l->zone, name), DNS_A, &arena, &answer);
    if (e != OK) {
        list_failed(g, l, err_text(e));
        return false;
    }
    enum dns_listing listing = dns_list_read(l, &answer);
    if (listing == DNS_LISTING_ERROR) {
        list_failed(g, l, "it answers with an error code; it may not serve this resolver");
        return false;
    }
    metric_inc(listing == DNS_LISTING_YES ? &metric_listed : &metric_unlisted);
    return listing == DNS_LISTING_YES;
}

static void lists_prefetch(struct guard *g, const struct network_address *a)
{
    char name[DNS_NAME_BYTES_MAX + 1];
    for (size_t i = 0; i < g->cfg.lists.n; i++) {
        dns_prefetch(g->dns, dns_reverse_name(a, g->cfg.lists.list[i].zone, name), DNS_A);
    }
}

static int32_t lists_weigh(struct guard *g, const struct network_address *a)
{
    char ip[INET6_ADDRSTRLEN];
    int32_t weight = 0;
    SCOPED_BUF(zones, ZONES_BYTES_MAX);
    for (const struct dns_list *l = g->cfg.lists.list; l < g->cfg.lists.list + g->cfg.lists.n; l++) {
        if (list_has(g, l, a)) {
            weight += l->weight;
            (void)!buf_printf(&zones, "%s%.*s", zones.len > 0 ? " " : "", (int)l->zone.n, (const char *)l->zone.p);
        }
    }
    if (weight > 0) {
        log_info("guard.listed", "a client is on DNS lists", LOG_STR("ip", network_address_text(a, ip)),
                 LOG_SLICE("lists", buf_slice(&zones)), LOG_I64("weight", weight));
    }
    return weight;
}

/* --- the reverse name --- */

static bool is_v4(const struct network_address *a)
{
    return network_address_client(a).n == 4;
}

static const char *pointer_name(const struct network_address *a, char out[DNS_NAME_BYTES_MAX + 1])
{
    return dns_reverse_name(a, slice_str(is_v4(a) ? "in-addr.arpa" : "ip6.arpa"), out);
}

/* True also when DNS fails. */
static bool name_may_lead_to(struct guard *g, const char *name, const struct network_address *a)
{
    struct slice wanted = is_v4(a) ? network_address_client(a) : slice_make(a->b, sizeof(a->b));
    struct dns_answer answer;
    SCOPED_ARENA(arena, ARENA_BYTES);
    enum err e = dns_lookup(g->dns, name, is_v4(a) ? DNS_A : DNS_AAAA, &arena, &answer);
    if (e != OK) {
        return e != ERR_INVAL;
    }
    for (size_t i = 0; i < answer.n_records; i++) {
        if (slice_eq(answer.records[i].data, wanted)) {
            return true;
        }
    }
    return false;
}

/* RFC 8601, 3. */
static bool is_nameless(struct guard *g, const struct network_address *a)
{
    char name[DNS_NAME_BYTES_MAX + 1];
    struct dns_answer names;
    SCOPED_ARENA(arena, ARENA_BYTES);
    if (dns_lookup(g->dns, pointer_name(a, name), DNS_PTR, &arena, &names) != OK) {
        return false;
    }
    for (size_t i = 0; i < size_min(names.n_records, NAMES_MAX); i++) {
        if (name_may_lead_to(g, (const char *)names.records[i].data.p, a)) {
            return false;
        }
    }
    return true;
}

/* --- both --- */

void guard_reputation_prefetch(struct guard *g, const struct network_address *a)
{
    char name[DNS_NAME_BYTES_MAX + 1];
    lists_prefetch(g, a);
    if (g->cfg.greylist_suspects) {
        dns_prefetch(g->dns, pointer_name(a, name), DNS_PTR);
    }
}

enum guard_reputation guard_reputation(struct guard *g, const struct network_address *a)
{
    guard_reputation_prefetch(g, a); /* answers may have expired since the client came */
    int32_t weight = lists_weigh(g, a);
    if (weight < 0) {
        return GUARD_REPUTATION_VOUCHED;
    }
    if (weight > 0) {
        return weight >= g->cfg.refuse_weight ? GUARD_REPUTATION_REFUSED : GUARD_REPUTATION_LISTED;
    }
    if (g->cfg.greylist_suspects && is_nameless(g, a)) {
        return GUARD_REPUTATION_NAMELESS;
    }
    return GUARD_REPUTATION_CLEAN;
}

/* --- known good clients --- */

void guard_recheck(struct guard *g, const struct network_address *a)
{
    if (g->cfg.lists.n == 0 || guard_tick(g, GUARD_TOPIC_RECHECKED, network_address_client(a), RECHECK_MS) > 1) {
        return;
    }
    pthread_mutex_lock(&g->lock);
    if (g->n_rechecks < GUARD_RECHECKS_MAX) {
        g->rechecks[g->n_rechecks++] = *a;
    }
    pthread_mutex_unlock(&g->lock);
}

void guard_recheck_round(void *user)
{
    struct guard *g = user;
    struct network_address due[GUARD_RECHECKS_MAX];
    pthread_mutex_lock(&g->lock);
    size_t n = g->n_rechecks;
    memcpy(due, g->rechecks, n * sizeof(due[0]));
    g->n_rechecks = 0;
    pthread_mutex_unlock(&g->lock);
    for (size_t i = 0; i < n; i++) {
        lists_prefetch(g, &due[i]);
    }
    for (size_t i = 0; i < n && !rounds_stopping(&g->rechecker); i++) {
        if (lists_weigh(g, &due[i]) >= g->cfg.refuse_weight) {
            guard_withdraw(g, &due[i], "DNS lists");
        }
    }
}
