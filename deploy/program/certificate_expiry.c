#include "deploy/program/certificate_expiry.h"

#include <stdio.h>

#include "frontend/net/tls_identity.h"
#include "proto/base/clock.h"
#include "proto/base/cond.h"
#include "proto/base/hash.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/metrics_top.h"

#define LOOK_MS 60000
#define DAY_S 86400
#define WARN_AHEAD_S_MAX (30 * DAY_S)
#define NAME_BYTES 256

METRIC_TOP(metric_expiry, "pillarbox_tls_certificate_expiry_timestamp_seconds",
           "When the certificates in use that expire first do so, in Unix time", "name");
METRIC_GAUGE(metric_in_use, "pillarbox_tls_certificates", "Certificates in use for clients");

struct expiry_watch {
    struct tls_context *tls;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t woken;
    bool changed, stopping; /* under the lock */
    uint64_t warned_of;     /* a hash of the certificates in the last warnings */
    uint64_t warned_ms;
};

/* The certificates that expire first, in this order. */
struct soonest {
    struct ending {
        char name[NAME_BYTES];
        int64_t at_s;
    } list[METRIC_TOP_MAX];
    size_t n;
    uint64_t n_offered;
};

struct review {
    int64_t now_s;
    struct soonest all, near;
};

static bool ends_before(const char *name, int64_t at_s, const struct ending *other)
{
    return at_s < other->at_s || (at_s == other->at_s && strcmp(name, other->name) < 0);
}

static void soonest_offer(struct soonest *s, const char *name, int64_t at_s)
{
    size_t place = s->n;
    s->n_offered++;
    while (place > 0 && ends_before(name, at_s, &s->list[place - 1])) {
        place--;
    }
    if (place == METRIC_TOP_MAX) {
        return;
    }
    s->n += s->n < METRIC_TOP_MAX;
    memmove(&s->list[place + 1], &s->list[place], (s->n - 1 - place) * sizeof(s->list[0]));
    (void)snprintf(s->list[place].name, NAME_BYTES, "%s", name);
    s->list[place].at_s = at_s;
}

/* ACME renews with a third of the lifetime left, so with a quarter left renewal has been failing for a while. */
static void review_one(void *user, const char *name, const struct tls_facts *facts)
{
    struct review *r = user;
    int64_t left_s = facts->not_after_s - r->now_s;
    soonest_offer(&r->all, name, facts->not_after_s);
    if (left_s < WARN_AHEAD_S_MAX && left_s < (facts->not_after_s - facts->not_before_s) / 4) {
        soonest_offer(&r->near, name, facts->not_after_s);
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

static void export_soonest(const struct soonest *s)
{
    struct metric_top_value values[METRIC_TOP_MAX];
    size_t n = 0;
    for (size_t i = 0; i < s->n; i++) {
        if (!label_taken(s, i)) {
            values[n++] =
                (struct metric_top_value){s->list[i].name, s->list[i].at_s > 0 ? (uint64_t)s->list[i].at_s : 0};
        }
    }
    metric_top_set(&metric_expiry, values, n);
    metric_set(&metric_in_use, (int64_t)s->n_offered);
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

static void expiry_review(struct expiry_watch *w)
{
    struct review r = {.now_s = (int64_t)(clock_wall_ms(clock_system()) / 1000)};
    uint64_t now_ms = clock_mono_ms(clock_system());
    tls_context_each(w->tls, review_one, &r);
    export_soonest(&r.all);
    uint64_t near = soonest_hash(&r.near, r.now_s);
    if (near == w->warned_of && now_ms - w->warned_ms < DAY_S * 1000ULL) {
        return;
    }
    w->warned_of = near;
    w->warned_ms = now_ms;
    for (size_t i = 0; i < r.near.n; i++) {
        warn_of_ending(&r.near.list[i], &r);
    }
}

/* False: the watch ends. */
static bool expiry_wait(struct expiry_watch *w)
{
    pthread_mutex_lock(&w->lock);
    if (!w->changed && !w->stopping) {
        cond_wait_ms(&w->woken, &w->lock, LOOK_MS);
    }
    w->changed = false;
    bool goes_on = !w->stopping;
    pthread_mutex_unlock(&w->lock);
    return goes_on;
}

static void *expiry_thread(void *arg)
{
    struct expiry_watch *w = arg;
    while (expiry_wait(w)) {
        expiry_review(w);
    }
    return NULL;
}

enum err expiry_watch_start(struct tls_context *tls, struct expiry_watch **out)
{
    struct expiry_watch *w = mem_alloc(sizeof(*w));
    if (w == NULL) {
        return ERR_NOMEM;
    }
    *w = (struct expiry_watch){.tls = tls, .lock = PTHREAD_MUTEX_INITIALIZER, .woken = PTHREAD_COND_INITIALIZER};
    expiry_review(w);
    if (pthread_create(&w->thread, NULL, expiry_thread, w) != 0) {
        mem_free(w);
        return ERR_LIMIT;
    }
    (void)pthread_setname_np(w->thread, "pb-expiry"); /* for operators' eyes only */
    *out = w;
    return OK;
}

static void expiry_signal(struct expiry_watch *w, bool *flag)
{
    pthread_mutex_lock(&w->lock);
    *flag = true;
    pthread_cond_signal(&w->woken);
    pthread_mutex_unlock(&w->lock);
}

void expiry_watch_wake(struct expiry_watch *w)
{
    expiry_signal(w, &w->changed);
}

void expiry_watch_stop(struct expiry_watch *w)
{
    if (w == NULL) {
        return;
    }
    expiry_signal(w, &w->stopping);
    (void)pthread_join(w->thread, NULL);
    mem_free(w);
}
