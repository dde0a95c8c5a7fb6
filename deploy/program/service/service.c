#include "deploy/program/service/service.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "deploy/program/service/confinement.h"
#include "deploy/program/service/fallback.h"
#include "deploy/program/service/main_pid.h"
#include "deploy/program/service/notify.h"
#include "deploy/program/service/reload.h"
#include "deploy/program/service/signals.h"
#include "deploy/program/service/start_reserve.h"
#include "deploy/program/service/watchdog.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define READY_MS_MAX 5000
#define READY_POLL_MS 20
#define STATUS_POLL_MS 1000
#define ACCEPT_PAUSE_MS 10
#define TRIM_MS_MIN 10000
#define TRIM_MS_MAX 60000
#define TRIM_PAUSES 2000   /* between those, the pause is so many times as long as the last trim */
#define STOP_MORE_MS 30000 /* after the drain: other nodes take over, and the store is closed */

static bool has_manager;

void service_begin(void)
{
    signals_block();
    has_manager = notify_open();
    notify_status("starting", slice_str(""));
}

enum err service_prepare(const struct service *s, char **argv)
{
    TRY(confinement_begin(s, argv));
    log_start();
    if (!has_manager) {
        return OK;
    }
    return watchdog_start();
}

void service_end(void)
{
    watchdog_stop();
    notify_close();
}

void service_failed(const struct config *c, unsigned ports, struct buf *why, enum err e)
{
    if (why->len == 0) {
        (void)!buf_append_str(why, err_text(e)); /* a courtesy */
    }
    port_holders_explain(c, ports, why);
    notify_status("could not start", buf_slice(why));
    fallback_failed(buf_slice(why));
}

/* A single node elects itself within moments. A node of a cluster may need others that are started after it, so the
 * wait is short. False: a signal asks to stop. */
static bool ready_wait(const struct service *s)
{
    uint64_t end_ms = clock_mono_ms(clock_system()) + READY_MS_MAX;
    while (!s->ready(s->user) && clock_mono_ms(clock_system()) < end_ms) {
        if (signals_stop_wait(READY_POLL_MS)) {
            return false;
        }
    }
    return true;
}

static const char *status_now(const struct service *s)
{
    if (s->ready(s->user)) {
        return "serving";
    }
    return "listening, but storage does not answer or has no leader";
}

/* --- serving --- */

struct serving {
    struct service *service;
    struct reload reload;
    int control; /* -1: there is none */
    bool stop;
    uint64_t trim_ms;
};

static void reloading_tell(void)
{
    notify_send("RELOADING=1\nMONOTONIC_USEC=%llu", (unsigned long long)clock_perf_us());
}

/* The client is -1 after SIGHUP. */
static void serving_reload(struct serving *v, int client)
{
    SCOPED_BUF(report, CONTROL_TEXT_BYTES_MAX);
    (void)!buf_printf(&report, "pillarbox %s, process %d:\n", v->service->name, main_pid());
    reloading_tell();
    enum control_outcome outcome = reload_run(&v->reload, &report);
    notify_send("READY=1");
    if (client >= 0) {
        control_answer(client, outcome, buf_slice(&report));
    }
}

static void client_serve(struct serving *v)
{
    enum control_request request;
    int client = control_accept(v->control, &request);
    if (client < 0) {
        (void)poll(NULL, 0, ACCEPT_PAUSE_MS); /* neither a stranger nor a lack of files may keep this thread busy */
    } else if (request == CONTROL_RELOAD) {
        serving_reload(v, client);
    } else {
        log_info("service.restart", "restarting at the request of `pillarbox setup`");
        control_answer(client, CONTROL_DONE, slice_str(""));
        v->service->restart = v->stop = true;
    }
}

/* Without the descriptor for signals, they are seen within a second. */
static void serving_wait(struct serving *v, int signals)
{
    struct pollfd fds[] = {{.fd = v->control, .events = POLLIN}, {.fd = signals, .events = POLLIN}};
    (void)poll(fds, 2, STATUS_POLL_MS);
    enum signals_seen seen = signals_take();
    if (seen == SIGNAL_STOP) {
        v->stop = true;
    } else if (seen == SIGNAL_RELOAD) {
        serving_reload(v, -1);
    } else if (fds[0].revents != 0) {
        client_serve(v);
    }
}

/* The allocator keeps what a burst of clients has used, and the page cache needs that memory. */
static void trim_if_due(struct serving *v)
{
    const uint64_t began_us = clock_perf_us();
    if (began_us / 1000 >= v->trim_ms) {
        mem_trim();
        const uint64_t pause_ms = (clock_perf_us() - began_us) * TRIM_PAUSES / 1000;
        v->trim_ms = began_us / 1000 + u64_min(u64_max(pause_ms, TRIM_MS_MIN), TRIM_MS_MAX);
    }
}

static void serving_run(struct serving *v)
{
    const char *said = status_now(v->service);
    int signals = signals_open();
    watchdog_serving();
    notify_send("READY=1\nSTATUS=%s", said);
    while (!v->stop) {
        serving_wait(v, signals);
        trim_if_due(v);
        if (!v->stop && v->service->must_restart != NULL && v->service->must_restart(v->service->user)) {
            v->service->restart = v->stop = true;
        }
        const char *status = status_now(v->service);
        if (status != said) {
            said = status;
            notify_send("STATUS=%s", status);
        }
    }
    (void)close(signals);
}

void service_run(struct service *s)
{
    confinement_complete();
    if (s->data_dir != NULL) {
        start_reserve_take(s->data_dir);
    }
    struct serving v = {.service = s, .control = control_listen(s->options->file, s->data_dir)};
    if (v.control < 0) {
        log_warn("service.control", "`pillarbox reload` cannot reach this process; send SIGHUP to reload it instead",
                 LOG_STR("why", strerror(errno)));
    }
    reload_init(&v.reload, s);
    if (ready_wait(s)) {
        serving_run(&v);
    }
    reload_fini(&v.reload);
    (void)close(v.control);
    if (s->restart) {
        reloading_tell();
    } else {
        notify_send("STOPPING=1");
    }
    notify_send("STATUS=draining\nEXTEND_TIMEOUT_USEC=%llu",
                (unsigned long long)(s->config->drain_ms + STOP_MORE_MS) * 1000);
}
