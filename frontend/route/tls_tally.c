#include "frontend/route/tls_tally.h"

#include <pthread.h>

#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "frontend/session/backend.h"
#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/hmap.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "proto/rpc/tls_report.h"
#include "proto/schema/tls_report.pb-c.h"

#define STORE_EVERY_MS 3000
#define STORE_TIMEOUT_MS 5000
#define SUMS_BYTES_MAX (2 * 1024 * 1024)

#define RESULT_METRIC(policy, result)                                                                                  \
    {                                                                                                                  \
        .type = METRIC_TYPE_COUNTER, .name = "pillarbox_relay_tls_results_total",                                      \
        .help = "TLS sessions with MX hosts, and policies that could not be used",                                     \
        .labels = "policy=\"" policy "\",result=\"" result "\""                                                        \
    }
#define POLICY(word)                                                                                                   \
    {                                                                                                                  \
        word, RESULT_METRIC(word, "success"), RESULT_METRIC(word, "failure")                                           \
    }

static struct {
    char *word;
    struct metric successes, failures;
} policies[] = {
    [ROUTE_POLICY_NONE] = POLICY("no-policy-found"),
    [ROUTE_POLICY_STS] = POLICY("sts"),
    [ROUTE_POLICY_DANE] = POLICY("tlsa"),
};

METRIC_COUNTER(metric_dropped, "pillarbox_relay_tls_results_dropped_total",
               "TLS results for reports that did not reach the directory");

struct sum {
    struct hmap_node node;
    Pb__TlsCount count;
};

struct sums {
    struct arena arena;
    struct hmap by_domain;
    uint64_t sessions; /* that are not stored yet */
};

struct tls_tally {
    struct backend *backend;
    pthread_mutex_t lock; /* of sums */
    struct sums sums;

    pthread_t thread;
    struct loop *loop;
    struct fiber *fiber;
    struct loop_timer timer;
    struct loop_task close_task;
    bool closing;
};

const char *tls_tally_failure(enum tls_verdict verdict)
{
    switch (verdict) {
    case TLS_VERDICT_GOOD:
        return "";
    case TLS_VERDICT_NOT_OFFERED:
        return "starttls-not-supported";
    case TLS_VERDICT_UNTRUSTED:
        return "certificate-not-trusted";
    case TLS_VERDICT_EXPIRED:
        return "certificate-expired";
    case TLS_VERDICT_OTHER_NAME:
        return "certificate-host-mismatch";
    case TLS_VERDICT_NO_TLSA_MATCH:
        return "tlsa-invalid";
    case TLS_VERDICT_NO_HANDSHAKE:
        break;
    }
    return "validation-failure";
}

/* --- sums in memory --- */

static void sums_init(struct sums *s)
{
    arena_init(&s->arena, SUMS_BYTES_MAX);
    hmap_init(&s->by_domain);
    s->sessions = 0;
}

static void sums_fini(struct sums *s)
{
    metric_add(&metric_dropped, (int64_t)s->sessions);
    hmap_fini(&s->by_domain);
    arena_fini(&s->arena);
}

static bool counts_event(const Pb__TlsCount *c, const struct tls_event *e, uint32_t day)
{
    return c->day == day && c->policy == policies[e->policy].word && strcmp(c->domain, e->domain) == 0 &&
           strcmp(c->host, e->host) == 0 && strcmp(c->result, e->failure) == 0;
}

/* NULL: there is no room for another one. */
static struct sum *sum_for(struct sums *s, const struct tls_event *e, uint32_t day)
{
    uint64_t hash = hash_table_key(e->domain, strlen(e->domain));
    for (struct hmap_node *n = hmap_first(&s->by_domain, hash); n != NULL; n = hmap_next(n)) {
        struct sum *sum = HMAP_ENTRY(n, struct sum, node);
        if (counts_event(&sum->count, e, day)) {
            return sum;
        }
    }
    Pb__TlsCount count = PB__TLS_COUNT__INIT;
    count.day = day;
    count.domain = arena_strdup(&s->arena, e->domain);
    count.policy = policies[e->policy].word;
    count.host = arena_strdup(&s->arena, e->host);
    count.result = (char *)e->failure;
    struct sum *sum = arena_alloc(&s->arena, sizeof(*sum));
    if (count.domain == NULL || count.host == NULL || sum == NULL ||
        hmap_insert(&s->by_domain, &sum->node, hash) != OK) {
        return NULL;
    }
    sum->count = count;
    return sum;
}

void tls_tally_add(struct tls_tally *t, const struct tls_event *event)
{
    if (event->failure[0] == '\0') {
        metric_inc(&policies[event->policy].successes);
    } else {
        metric_inc(&policies[event->policy].failures);
    }
    if (!event->reported) {
        return;
    }
    uint32_t day = (uint32_t)(clock_wall_ms(clock_system()) / TLS_REPORT_DAY_MS);
    pthread_mutex_lock(&t->lock);
    struct sum *sum = sum_for(&t->sums, event, day);
    if (sum != NULL) {
        sum->count.sessions++;
    }
    t->sums.sessions++;
    pthread_mutex_unlock(&t->lock);
}

/* --- storing --- */

static enum err store_batch(struct backend *backend, const Pb__OpTlsCount *op)
{
    const struct backend_request request = {
        .method = METHOD_TLS_COUNT, .message = &op->base, .timeout_ms = STORE_TIMEOUT_MS};
    SCOPED_ARENA(arena, 4096);
    SCOPED_REPLY(reply);
    return backend_call(backend, &request, &arena, &reply);
}

/* A batch that failed may have been added all the same, so it is not sent again. */
static void store_sums(struct backend *backend, struct sums *sums)
{
    struct hmap_iter it = hmap_iter_make(&sums->by_domain);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL;) {
        Pb__TlsCount *batch[TLS_REPORT_BATCH_MAX];
        Pb__OpTlsCount op = PB__OP_TLS_COUNT__INIT;
        uint64_t sessions = 0;
        for (op.counts = batch; n != NULL && op.n_counts < TLS_REPORT_BATCH_MAX; n = hmap_iter_next(&it)) {
            Pb__TlsCount *count = &HMAP_ENTRY(n, struct sum, node)->count;
            batch[op.n_counts++] = count;
            sessions += count->sessions;
        }
        if (store_batch(backend, &op) != OK) {
            return;
        }
        sums->sessions -= sessions;
    }
}

static void store_all(struct tls_tally *t)
{
    pthread_mutex_lock(&t->lock);
    SCOPED(sums_fini) struct sums sums = t->sums;
    sums_init(&t->sums);
    pthread_mutex_unlock(&t->lock);
    store_sums(t->backend, &sums);
}

static void tally_fiber(void *arg)
{
    struct tls_tally *t = arg;
    t->fiber = fiber_self();
    for (bool last = false; !last;) {
        loop_timer_arm(t->loop, &t->timer, STORE_EVERY_MS);
        while (t->timer.armed && !t->closing) {
            fiber_park();
        }
        last = t->closing;
        store_all(t);
    }
    loop_timer_cancel(t->loop, &t->timer);
    loop_stop(t->loop);
}

static void on_timer(struct loop *loop, struct loop_timer *timer)
{
    (void)loop;
    fiber_wake(LIST_ENTRY(timer, struct tls_tally, timer)->fiber);
}

static void on_close(struct loop *loop, struct loop_task *task)
{
    struct tls_tally *t = LIST_ENTRY(task, struct tls_tally, close_task);
    (void)loop;
    t->closing = true;
    if (t->fiber != NULL) {
        fiber_wake(t->fiber);
    }
}

static void *tally_thread(void *arg)
{
    loop_run(arg);
    return NULL;
}

static enum err tally_start(struct tls_tally *t)
{
    const struct loop_config cfg = {.backend = IO_BACKEND_EPOLL};
    TRY(loop_new(&cfg, &t->loop));
    TRY(fiber_spawn(t->loop, tally_fiber, t));
    if (pthread_create(&t->thread, NULL, tally_thread, t->loop) != 0) {
        t->closing = true;
        loop_run(t->loop); /* ends the fiber */
        return ERR_NOMEM;
    }
    return OK;
}

static void tally_free(struct tls_tally *t)
{
    loop_free(t->loop);
    sums_fini(&t->sums);
    pthread_mutex_destroy(&t->lock);
    mem_free(t);
}

enum err tls_tally_open(struct backend *backend, struct tls_tally **out)
{
    struct tls_tally *t = mem_alloc(sizeof(*t));
    if (t == NULL) {
        return ERR_NOMEM;
    }
    *t = (struct tls_tally){.backend = backend, .close_task.fn = on_close};
    pthread_mutex_init(&t->lock, NULL);
    sums_init(&t->sums);
    loop_timer_init(&t->timer, on_timer);
    enum err e = tally_start(t);
    if (e != OK) {
        tally_free(t);
        return e;
    }
    for (size_t i = 0; i < sizeof(policies) / sizeof(policies[0]); i++) {
        metric_register(&policies[i].successes);
        metric_register(&policies[i].failures);
    }
    metric_register(&metric_dropped);
    *out = t;
    return OK;
}

void tls_tally_close(struct tls_tally *t)
{
    if (t != NULL) {
        loop_post(t->loop, &t->close_task);
        pthread_join(t->thread, NULL);
        tally_free(t);
    }
}
