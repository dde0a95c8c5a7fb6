#include "bench/load/day/day.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "bench/load/day/session.h"
#include "bench/load/delivered.h"
#include "bench/load/die.h"
#include "bench/load/socket.h"
#include "proto/base/clock.h"

enum {
    SECOND_US = 1000000,
    EVENTS_MAX = 64,
    PHONE_EVERY = 20,       /* accounts */
    PHONE_PAUSE_US = 25000, /* between first logins: Dovecot needs a process for each, until it hibernates */
    NOTICE_WAIT_US = 3 * SECOND_US,
    BACKLOG_MIN = 50,
    RECOVERY_SECONDS = 3,
    /* Postfix and Dovecot pause a service for up to a minute when its processes die. */
    RECOVERY_WAIT_US = 120 * SECOND_US,
    DRAWS_MAX = 100,
};

/* What has been used so far. */
struct usage {
    uint64_t at_us;
    uint64_t cpu_us;
    uint64_t own_cpu_us;
    struct server_memory memory;
};

struct outcome {
    struct usage from, to;
    struct server_io io_from, io_to; /* These include the warm-up, because a flush after it would delay arrivals. */
    bool io_known;
    uint64_t begin_us; /* of the warm-up */
    bool whole;        /* the step was not cut short */
    bool held;
};

static struct day day; /* holds the histograms */

static void serve(struct day *d, int wait_ms)
{
    struct epoll_event events[EVENTS_MAX];
    int n = epoll_wait(d->epoll, events, EVENTS_MAX, wait_ms);
    for (int i = 0; i < n; i++) {
        session_on_event(events[i].data.ptr);
    }
}

static void serve_until(struct day *d, uint64_t end_us)
{
    for (uint64_t now_us; (now_us = clock_perf_us()) < end_us;) {
        serve(d, (int)((end_us - now_us + 999) / 1000));
    }
}

/* Waits for all that has begun. What takes too long has failed. */
static void drain(struct day *d)
{
    uint64_t start_us = clock_perf_us();
    while (d->active_n + d->notices_n > 0 &&
           clock_perf_us() - start_us < (d->active_n > 0 ? COUNTER_FAILED_US : NOTICE_WAIT_US)) {
        serve(d, 10);
    }
    while (!list_empty(&d->active)) {
        session_fail(LIST_ENTRY(d->active.next, struct session, node), "no answer");
    }
    for (size_t i = 0; i < d->inputs.accounts_n; i += PHONE_EVERY) {
        if (d->inputs.accounts[i].phone->notices_n > 0) {
            session_close(d->inputs.accounts[i].phone);
        }
    }
}

/* Before the first step these are all, and later those that an overload has cost their connection. */
static void phones_connect(struct day *d)
{
    d->measure_us = UINT64_MAX;
    for (size_t i = 0; i < d->inputs.accounts_n; i += PHONE_EVERY) {
        if (d->inputs.accounts[i].phone->state == SESSION_CLOSED) {
            session_begin(d->inputs.accounts[i].phone, KIND_RECONNECT, 0);
            serve_until(d, clock_perf_us() + PHONE_PAUSE_US);
        }
    }
    drain(d);
}

/* A phone does one thing at a time, and an account has one POP3 session at a time. NULL: none such was found. */
static struct session *session_for(struct day *d, enum kind kind)
{
    for (int i = 0; i < DRAWS_MAX; i++) {
        struct account *a = inputs_account(&d->inputs, &d->rng);
        struct session *phone = d->inputs.accounts[(a->number - 1) / PHONE_EVERY * PHONE_EVERY].phone;
        if (kind == KIND_RECONNECT && phone->state == SESSION_IDLE) {
            return phone;
        }
        if (kind != KIND_RECONNECT && !(kind == KIND_POP3 && a->polled)) {
            return session_new(d, a);
        }
    }
    return NULL;
}

/* False: more than a second's arrivals are unanswered. The step is lost then, and more would only harm the next. */
static bool arrive_until(struct day *d, struct arrivals *a, uint64_t rate, uint64_t end_us)
{
    for (; (uint64_t)a->due_us < end_us; arrivals_next(a)) {
        if (clock_perf_us() >= (uint64_t)a->due_us) {
            serve(d, 0); /* answers are read also while arrivals are late */
        }
        serve_until(d, (uint64_t)a->due_us);
        if (d->active_n > rate + BACKLOG_MIN) {
            return false;
        }
        struct session *s = session_for(d, a->kind);
        if (s != NULL) {
            session_begin(s, a->kind, (uint64_t)a->due_us);
        } else {
            counter_fail(d->counters, a->kind);
        }
    }
    serve_until(d, end_us);
    return true;
}

/* Submitted mail that is not at the sink a second after the step has failed. */
static void check_sink(struct day *d)
{
    uint64_t end_us = clock_perf_us() + SECOND_US;
    uint64_t arrived;
    while ((arrived = delivered_count(d->o)) < d->submitted && clock_perf_us() < end_us) {
        serve_until(d, clock_perf_us() + SECOND_US / 20);
    }
    for (; arrived < d->submitted; arrived++) {
        counter_fail(d->counters, KIND_SUBMIT);
    }
}

static struct usage usage_now(const struct options *o)
{
    struct server_stat stat = {.cgroup = o->cgroup};
    return (struct usage){clock_perf_us(), server_stat_cpu_us(&stat), server_stat_own_cpu_us(),
                          server_stat_memory(o->memory_cgroup)};
}

static void print_usage(const struct usage *from, const struct usage *to)
{
    double us = (double)(to->at_us - from->at_us);
    printf("\"seconds\": %.1f, \"cores\": %.3f, \"load_cores\": %.3f, \"memory_mib\": %" PRIu64
           ", \"anonymous_mib\": %" PRIu64 ", \"oom_kills\": %" PRIu64,
           us / SECOND_US, (double)(to->cpu_us - from->cpu_us) / us, (double)(to->own_cpu_us - from->own_cpu_us) / us,
           to->memory.bytes >> 20, to->memory.anonymous_bytes >> 20, to->memory.oom_kills);
}

static void print_io(const struct outcome *out)
{
    double us = (double)(out->to.at_us - out->begin_us);
    printf(", \"read_mb_per_s\": %.1f, \"written_mb_per_s\": %.1f",
           (double)(out->io_to.read_bytes - out->io_from.read_bytes) / us,
           (double)(out->io_to.written_bytes - out->io_from.written_bytes) / us);
}

static void print_counters(const struct counter counters[KINDS])
{
    for (int k = 0; k < KINDS; k++) {
        const struct counter *t = &counters[k];
        printf("%s\"%s\": {\"ops\": %" PRIu64 ", \"late\": %" PRIu64 ", \"failed\": %" PRIu64
               ", \"p50_ms\": %.1f, \"p99_ms\": %.1f}",
               k == 0 ? "" : ", ", kind_rows[k].name, t->latency.n, t->late, t->failed, hist_ms(&t->latency, 500),
               hist_ms(&t->latency, 990));
    }
}

/* Leaves the step's operations in d->counters. */
static struct outcome step(struct day *d, uint64_t rate, uint64_t seconds)
{
    const struct options *o = d->o;
    struct arrivals arrivals;
    phones_connect(d);
    (void)fprintf(stderr, "load: %" PRIu64 " arrivals a second, for %" PRIu64 " s\n", rate, seconds);
    d->failures = 0;
    d->submitted = delivered_count(o); /* mail that an earlier step has left in a queue fails only that step */
    struct outcome out = {0};
    out.io_known = server_stat_io(o->store, &out.io_from);
    out.begin_us = clock_perf_us();
    d->measure_us = out.begin_us + o->warm_seconds * SECOND_US;
    memset(d->counters, 0, sizeof(d->counters));
    out.from = usage_now(o);
    arrivals_init(&arrivals, rng_u64(&d->rng), rate, clock_perf_us());
    if (arrive_until(d, &arrivals, rate, d->measure_us)) {
        out.from = usage_now(o);
        out.whole = arrive_until(d, &arrivals, rate, d->measure_us + seconds * SECOND_US);
    }
    out.to = usage_now(o);
    drain(d);
    check_sink(d);
    out.io_known = out.io_known && server_stat_io(o->store, &out.io_to);
    out.held = out.whole && counter_holds(d->counters);
    return out;
}

static void print_step(const struct day *d, uint64_t rate, const struct outcome *out)
{
    printf("{\"rate\": %" PRIu64 ", ", rate);
    print_usage(&out->from, &out->to);
    if (out->io_known) {
        print_io(out);
    }
    printf(", \"whole\": %s, \"held\": %s, \"kinds\": {", out->whole ? "true" : "false", out->held ? "true" : "false");
    print_counters(d->counters);
    printf("}}");
}

/* An overload leaves queued mail and killed processes behind, which must not count against the next step.
 * Returns false if the server has not recovered in time. */
static bool recover(struct day *d, uint64_t missed_rate)
{
    uint64_t end_us = clock_perf_us() + RECOVERY_WAIT_US;
    while (clock_perf_us() < end_us) {
        if (step(d, missed_rate / 4 + 1, RECOVERY_SECONDS).held) {
            return true;
        }
    }
    (void)fprintf(stderr, "load: the server has not recovered from an overload, so the search ends here\n");
    return false;
}

static void day_init(struct day *d, const struct options *o)
{
    if (o->cgroup == NULL || o->memory_cgroup == NULL || o->day == NULL || o->rate == 0 || o->steps == 0) {
        die("day needs --day, --cgroup and --memory-cgroup, and a --rate and --steps above 0");
    }
    (void)signal(SIGPIPE, SIG_IGN);
    socket_raise_limit();
    d->o = o;
    d->epoll = epoll_create1(EPOLL_CLOEXEC);
    list_init(&d->active);
    rng_seeded_init(&d->rng, o->seed);
    inputs_init(&d->inputs, o->day);
    for (size_t i = 0; i < d->inputs.accounts_n; i += PHONE_EVERY) {
        d->inputs.accounts[i].phone = session_new(d, &d->inputs.accounts[i]);
    }
}

static void day_fini(struct day *d)
{
    for (size_t i = 0; i < d->inputs.accounts_n; i += PHONE_EVERY) {
        session_free(d->inputs.accounts[i].phone);
    }
    inputs_fini(&d->inputs);
    (void)close(d->epoll);
}

void day_run(const struct options *o)
{
    struct climb climb = {.rate = o->rate};
    bool more = true;
    day_init(&day, o);
    printf("{\"steps\": [");
    for (uint64_t i = 0; i < o->steps && more; i++) {
        uint64_t rate = climb.rate;
        struct outcome out = step(&day, rate, climb_seconds(&climb, o->seconds));
        printf("%s", i == 0 ? "" : ", ");
        print_step(&day, rate, &out);
        more = climb_next(&climb, out.held);
        if (!out.held && more && i + 1 < o->steps && !recover(&day, rate)) {
            break;
        }
    }
    printf("], \"load\": %" PRIu64 ", \"searched\": %s}\n", climb.held, more ? "false" : "true");
    day_fini(&day);
}
