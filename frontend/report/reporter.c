#include "frontend/report/reporter.h"

#include "frontend/backend/lease.h"
#include "frontend/net/fiber.h"
#include "frontend/net/fiber_job.h"
#include "frontend/report/report_send.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/mail/report.h"

#define WORKERS_MAX 1024 /* so many that slow DNS does not lower the pace */
#define PACE_MS 40       /* between two reports, so that a day's reports do not hold up users' mail in the queue */
#define LOOK_MS_MAX 1000
#define RETRY_MS_MAX (4u * 3600 * 1000)

METRIC_GAUGE(metric_leader, "pillarbox_report_leader", "1 on the frontend that currently sends DMARC and TLS reports.");

/* All of it belongs to the reporter's thread. */
struct reporter {
    struct reporter_config cfg;
    struct dns *dns;
    struct fiber_job job;
    struct lease lease;

    unsigned workers;
    bool any_left, cannot_sign; /* in this round */
    uint32_t round_day;         /* the last day that was due in the last round */
    bool new_lease;             /* no round has begun since the lease was taken */
    uint64_t retry_ms;          /* the pause after the next round that leaves reports */
    uint64_t retry_at_ms;       /* by the monotonic clock; UINT64_MAX: none were left */
};

struct worker {
    struct reporter *reporter;
    Pb__Report report;
    char domain[];
};

/* --- a round over the reports that are due --- */

static void worker_run(void *arg)
{
    struct worker *w = arg;
    struct reporter *r = w->reporter;
    enum err e = report_send(&r->cfg.queue, r->dns, &w->report);
    r->any_left = r->any_left || e != OK;
    r->cannot_sign = r->cannot_sign || e == ERR_AUTH;
    r->workers--;
    mem_free(w);
}

static enum err worker_start(struct reporter *r, const Pb__Report *report)
{
    size_t domain_bytes = strlen(report->domain) + 1;
    struct worker *w = mem_alloc(sizeof(*w) + domain_bytes);
    TRY_ALLOC(w);
    w->reporter = r;
    pb__report__init(&w->report);
    w->report.day = report->day;
    w->report.kind = report->kind;
    w->report.domain = memcpy(w->domain, report->domain, domain_bytes);
    w->report.count = report->count;
    w->report.omitted = report->omitted;
    r->workers++;
    enum err e = fiber_spawn(r->job.loop, worker_run, w);
    if (e != OK) {
        r->workers--;
        mem_free(w);
    }
    return e;
}

/* ERR_STALE: the round ends, since the lease is lost or all other reports would fail too. */
static enum err await_pace(struct reporter *r)
{
    do {
        TRY(fiber_job_sleep(&r->job, PACE_MS));
    } while (r->workers == WORKERS_MAX);
    if (!lease_held(&r->lease) || r->cannot_sign) {
        return ERR_STALE;
    }
    return OK;
}

static bool is_sent_here(const struct reporter *r, const Pb__Report *report)
{
    return (report->kind == PB__REPORT__KIND__DMARC && r->cfg.dmarc) ||
           (report->kind == PB__REPORT__KIND__TLS && r->cfg.tls);
}

/* ERR_NOTFOUND: no more are due. */
static enum err start_if_due(const Pb__Report *report, void *user)
{
    struct reporter *r = user;
    if (report->day > r->round_day) {
        return ERR_NOTFOUND;
    }
    if (!is_sent_here(r, report)) {
        return OK;
    }
    TRY(await_pace(r));
    return worker_start(r, report);
}

static void run_round(struct reporter *r)
{
    const struct report_source directory = report_source_of(r->cfg.queue.backend);
    r->any_left = r->cannot_sign = false;
    enum err e = report_read_list(&directory, start_if_due, r);
    bool whole = e == OK || e == ERR_NOTFOUND;
    if (!whole && e != ERR_STALE && e != ERR_SHUTDOWN) {
        log_warn("report.storage", "cannot list the pending DMARC and TLS reports now", LOG_ERR(e));
    }
    while (r->workers > 0) {
        fiber_sleep(PACE_MS);
    }
    r->retry_at_ms = UINT64_MAX;
    if (!whole || r->any_left) {
        r->retry_at_ms = clock_mono_ms(clock_system()) + r->retry_ms;
        r->retry_ms = u64_min(2 * r->retry_ms, RETRY_MS_MAX);
    }
}

/* A round runs when a day has become due, when the lease is new, and at growing intervals while reports are left. */
static void find_work(struct reporter *r)
{
    uint32_t due_day = report_day(backend_wall_ms(r->cfg.queue.backend) - REPORT_DUE_MS) - 1;
    if (due_day != r->round_day || r->new_lease) {
        r->new_lease = false;
        r->round_day = due_day;
        r->retry_ms = r->cfg.lease_ms;
        run_round(r);
    } else if (clock_mono_ms(clock_system()) >= r->retry_at_ms) {
        run_round(r);
    }
}

/* --- the thread --- */

static void keep_lease(struct reporter *r)
{
    bool held = lease_held(&r->lease);
    enum err e = lease_renew(&r->lease);
    if (e != OK && e != ERR_STALE) {
        log_warn("report.storage", "cannot renew the lease that lets this frontend send DMARC and TLS reports",
                 LOG_ERR(e));
    }
    if (lease_held(&r->lease) && !held) {
        log_info("report.leader", "this frontend is now responsible for sending DMARC and TLS reports");
        r->new_lease = true;
    }
    metric_set(&metric_leader, lease_held(&r->lease));
}

static void work_fiber(void *arg)
{
    struct reporter *r = arg;
    while (fiber_job_sleep(&r->job, u64_min(lease_renew_ms(&r->lease), LOOK_MS_MAX)) == OK) {
        if (lease_held(&r->lease)) {
            find_work(r);
        }
    }
}

static enum err await_level(struct reporter *r)
{
    while (!backend_has(r->cfg.queue.backend, FEATURE_REPORTS)) {
        TRY(fiber_job_sleep(&r->job, u64_min(lease_renew_ms(&r->lease), LOOK_MS_MAX)));
    }
    return OK;
}

static void reporter_run(void *arg)
{
    struct reporter *r = arg;
    if (await_level(r) != OK) {
        return;
    }
    enum err e = fiber_spawn(r->job.loop, work_fiber, r);
    if (e != OK) {
        log_error("report.start", "this frontend cannot send DMARC and TLS reports because there is not enough memory",
                  LOG_ERR(e));
        return;
    }
    do {
        keep_lease(r);
    } while (fiber_job_sleep(&r->job, lease_renew_ms(&r->lease)) == OK);
    lease_give_up(&r->lease);
}

static enum err reporter_start(struct reporter *r, struct buf *why)
{
    r->lease = lease_make(r->cfg.queue.backend, PB__SETTING_KIND__SETTING_REPORT_LEASE, r->cfg.lease_ms);
    metric_register(&metric_leader);
    report_send_metrics_register();
    TRY(dns_open(&r->cfg.dns, &r->dns, why));
    return fiber_job_start(&r->job, "pb-reports", reporter_run, r);
}

enum err reporter_open(const struct reporter_config *cfg, struct reporter **out, struct buf *why)
{
    struct reporter *r = mem_zalloc(sizeof(*r));
    TRY_ALLOC(r);
    r->cfg = *cfg;
    enum err e = reporter_start(r, why);
    if (e != OK) {
        reporter_close(r);
        return e;
    }
    *out = r;
    return OK;
}

void reporter_close(struct reporter *r)
{
    if (r == NULL) {
        return;
    }
    if (r->dns != NULL) {
        dns_stop(r->dns);
    }
    fiber_job_stop(&r->job);
    dns_close(r->dns);
    mem_free(r);
}
