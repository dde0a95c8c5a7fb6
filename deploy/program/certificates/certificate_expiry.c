#include "deploy/program/certificates/certificate_expiry.h"

#include <stdio.h>
#include <stdlib.h>

#include "deploy/config/connections/cluster_tls.h"
#include "frontend/net/tls_identity.h"
#include "proto/base/calendar.h"
#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/metrics_top.h"
#include "proto/base/minmax.h"
#include "proto/cluster/figures.h"

#define WARN_AHEAD_S_MAX (30 * DAY_S)
#define NAME_BYTES 256

METRIC_TOP(metric_expiry, "pillarbox_tls_certificate_expiry_timestamp_seconds",
           "Expiry time of the client-facing certificates that expire soonest, as a Unix timestamp.", "name");
METRIC_GAUGE(metric_in_use, "pillarbox_tls_certificates", "Number of certificates in use for client connections.");
METRIC_TOP(
    metric_cluster_expiry, "pillarbox_cluster_certificate_expiry_timestamp_seconds",
    "Earliest expiry time in each certificate file that is used for TLS within the cluster, as a Unix timestamp.",
    "key");
METRIC_TOP(metric_start, "pillarbox_tls_certificate_start_timestamp_seconds",
           "Time at which each client-facing certificate that is not yet valid becomes valid, as a Unix timestamp.",
           "name");
METRIC_TOP(metric_cluster_start, "pillarbox_cluster_certificate_start_timestamp_seconds",
           "Time at which a certificate file for TLS within the cluster becomes valid, as a Unix timestamp. Only files "
           "that are not yet valid are reported.",
           "key");
METRIC_TOP(metric_lifetime, "pillarbox_tls_certificate_lifetime_seconds",
           "Total validity period of the client-facing certificates that expire soonest.", "name");
METRIC_TOP(
    metric_cluster_lifetime, "pillarbox_cluster_certificate_lifetime_seconds",
    "Total validity period of the certificate that expires first in each certificate file for TLS within the cluster.",
    "key");

/* The certificates that expire first. Urgent ones come before all others, so that fresh short-lived certificates cannot
 * displace them. */
struct soonest {
    struct ending {
        char name[NAME_BYTES];
        int64_t at_s;
        uint64_t lifetime_s; /* 0: unknown. */
        int urgency;         /* 1: health warns of it. 2: health is critical. */
    } list[METRIC_TOP_MAX];
    size_t n;
    uint64_t n_offered;
};

struct review {
    int64_t now_s;
    struct soonest all, near;
    struct soonest early; /* not valid yet, by their start */
    struct certificate_counts counts;
};

static int by_time_and_name(const void *a, const void *b)
{
    const struct ending *x = a;
    const struct ending *y = b;
    if (x->at_s != y->at_s) {
        return (x->at_s > y->at_s) - (x->at_s < y->at_s);
    }
    return strcmp(x->name, y->name);
}

static bool ends_before(const struct ending *e, const struct ending *other)
{
    if (e->urgency != other->urgency) {
        return e->urgency > other->urgency;
    }
    return by_time_and_name(e, other) < 0;
}

static void soonest_offer(struct soonest *s, const struct ending *e)
{
    size_t place = s->n;
    s->n_offered++;
    while (place > 0 && ends_before(e, &s->list[place - 1])) {
        place--;
    }
    if (place == METRIC_TOP_MAX) {
        return;
    }
    s->n += s->n < METRIC_TOP_MAX;
    memmove(&s->list[place + 1], &s->list[place], (s->n - 1 - place) * sizeof(s->list[0]));
    s->list[place] = *e;
}

static int expiry_urgency(const struct review *r, int64_t until_s, int64_t lifetime_s)
{
    const int64_t left_s = until_s - r->now_s;
    return (left_s < (int64_t)figures_certificate_warning_s((uint64_t)lifetime_s)) +
           (left_s < (int64_t)figures_certificate_critical_s((uint64_t)lifetime_s));
}

/* ACME and cert-manager renew with a third of the lifetime left, so with a quarter left renewal has been failing for a
 * while. */
static void review_add(struct review *r, const char *name, int64_t from_s, int64_t until_s, int64_t lifetime_s)
{
    const int64_t left_s = until_s - r->now_s;
    struct ending e = {.at_s = from_s};
    if (lifetime_s > 0) {
        e.lifetime_s = (uint64_t)lifetime_s;
    }
    (void)snprintf(e.name, sizeof(e.name), "%s", name);
    if (from_s > r->now_s) {
        soonest_offer(&r->early, &e);
    }
    e.at_s = until_s;
    e.urgency = expiry_urgency(r, until_s, lifetime_s);
    soonest_offer(&r->all, &e);
    if (left_s < WARN_AHEAD_S_MAX && left_s < lifetime_s / 4) {
        soonest_offer(&r->near, &e);
    }
}

/* A short-lived leaf expires before its intermediate until the last renewal, and would hide that intermediate's expiry.
 * So an intermediate that is more urgent than its chain gets an entry of its own. */
static void review_chain(struct review *r, const char *name, struct rpc_tls_period chain, struct rpc_tls_period issuer)
{
    review_add(r, name, chain.from_s, chain.until_s, chain.lifetime_s);
    if (expiry_urgency(r, issuer.until_s, issuer.lifetime_s) > expiry_urgency(r, chain.until_s, chain.lifetime_s)) {
        char label[NAME_BYTES];
        (void)snprintf(label, sizeof(label), "the chain of %s", name);
        review_add(r, label, 0, issuer.until_s, issuer.lifetime_s);
    }
}

/* The metric cuts long names, and would add up the times of two that it cannot tell apart. */
static bool label_taken(const struct soonest *s, size_t index)
{
    for (size_t i = 0; i < index; i++) {
        if (strncmp(s->list[i].name, s->list[index].name, METRIC_TOP_NAME_BYTES - 1) == 0) {
            return true;
        }
    }
    return false;
}

static void export_soonest(struct metric_top *metric, const struct soonest *s)
{
    struct metric_top_value values[METRIC_TOP_MAX];
    size_t n = 0;
    for (size_t i = 0; i < s->n; i++) {
        if (!label_taken(s, i)) {
            values[n++] =
                (struct metric_top_value){s->list[i].name, s->list[i].at_s > 0 ? (uint64_t)s->list[i].at_s : 0};
        }
    }
    metric_top_set(metric, values, n);
}

static void export_lifetimes(struct metric_top *metric, const struct soonest *s)
{
    struct metric_top_value values[METRIC_TOP_MAX];
    size_t n = 0;
    for (size_t i = 0; i < s->n; i++) {
        if (!label_taken(s, i) && s->list[i].lifetime_s > 0) {
            values[n++] = (struct metric_top_value){s->list[i].name, s->list[i].lifetime_s};
        }
    }
    metric_top_set(metric, values, n);
}

static uint64_t soonest_hash(const struct soonest *s, int64_t now_s)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < s->n; i++) {
        sum += hash_stable(s->list[i].name, strlen(s->list[i].name)) + (s->list[i].at_s < now_s);
    }
    return sum;
}

static void warn_of_ending(const struct ending *e, const struct review *r)
{
    if (e->at_s < r->now_s) {
        log_error("tls.expired", "a certificate in use has expired", LOG_STR("name", e->name),
                  LOG_I64("days_ago", (r->now_s - e->at_s) / DAY_S), LOG_U64("affected", r->near.n_offered));
        return;
    }
    log_warn("tls.expiring", "a certificate in use expires soon", LOG_STR("name", e->name),
             LOG_I64("days_left", (e->at_s - r->now_s) / DAY_S), LOG_U64("affected", r->near.n_offered));
}

static void warn_of_near(const struct review *r, struct expiry_warnings *w)
{
    uint64_t now_ms = clock_mono_ms(clock_system());
    uint64_t near = soonest_hash(&r->near, r->now_s);
    if (near == w->hash && now_ms - w->at_ms < DAY_S * 1000ULL) {
        return;
    }
    *w = (struct expiry_warnings){near, now_ms};
    for (size_t i = 0; i < r->near.n; i++) {
        warn_of_ending(&r->near.list[i], r);
    }
}

static void review_identity(void *user, const char *name, const struct tls_facts *facts)
{
    struct review *r = user;
    const struct rpc_tls_period issuer = {.until_s = facts->issuer_until_s, .lifetime_s = facts->issuer_lifetime_s};
    struct rpc_tls_period chain = {facts->chain_from_s, facts->chain_until_s, facts->not_after_s - facts->not_before_s};
    if (issuer.until_s < facts->not_after_s) {
        chain.lifetime_s = issuer.lifetime_s;
    }
    review_chain(r, name, chain, issuer);
    r->counts.in_use++;
    r->counts.self_signed += facts->self_signed;
}

struct certificate_counts expiry_review_clients(struct tls_context *tls, struct expiry_warnings *w)
{
    struct review r = {.now_s = clock_wall_s(clock_system())};
    tls_context_each(tls, review_identity, &r);
    /* Urgency has selected the series that health receives. The metric lists them in the order of their expiry. */
    qsort(r.all.list, size_min(r.all.n, FIGURE_SERIES_MAX), sizeof(r.all.list[0]), by_time_and_name);
    export_lifetimes(&metric_lifetime, &r.all);
    export_soonest(&metric_expiry, &r.all);
    export_soonest(&metric_start, &r.early);
    metric_set(&metric_in_use, (int64_t)r.counts.in_use);
    warn_of_near(&r, w);
    return r.counts;
}

void expiry_review_cluster(const struct rpc_tls *tls, struct expiry_warnings *w)
{
    struct review r = {.now_s = clock_wall_s(clock_system())};
    struct rpc_tls_period p = rpc_tls_own_period(tls);
    review_chain(&r, "cluster.certificate", p, rpc_tls_issuers_period(tls));
    for (enum rpc_caller caller = RPC_CALLER_NODE; caller < RPC_CALLER_CAS; caller++) {
        if (rpc_tls_cas_period(tls, caller, &p)) {
            review_add(&r, cluster_tls_ca_key(caller), p.from_s, p.until_s, p.lifetime_s);
        }
    }
    export_lifetimes(&metric_cluster_lifetime, &r.all);
    export_soonest(&metric_cluster_expiry, &r.all);
    export_soonest(&metric_cluster_start, &r.early);
    warn_of_near(&r, w);
}
