#include "deploy/program/service/service.h"

#include "deploy/program/roles.h"
#include "deploy/program/service/notify.h"
#include "deploy/program/service/watchdog.h"
#include "proto/base/clock.h"

#define READY_MS_MAX 5000
#define READY_POLL_MS 20
#define STATUS_POLL_MS 1000
#define STOP_MORE_MS 30000 /* after the drain: other nodes take over, and the store is closed */

enum err service_begin(void)
{
    signals_block();
    if (!notify_open()) {
        return OK;
    }
    notify_status("starting", slice_str(""));
    return watchdog_start();
}

void service_end(void)
{
    watchdog_stop();
    notify_close();
}

void service_failed(struct buf *why, enum err e)
{
    if (why->len == 0) {
        (void)!buf_append_str(why, err_text(e)); /* a courtesy */
    }
    notify_status("could not start", buf_slice(why));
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

static void service_reload(const struct service *s)
{
    notify_send("RELOADING=1\nMONOTONIC_USEC=%llu", (unsigned long long)clock_perf_us());
    s->reload(s->user);
    notify_send("READY=1");
}

static void service_serve(const struct service *s)
{
    const char *said = status_now(s);
    watchdog_serving();
    notify_send("READY=1\nSTATUS=%s", said);
    for (enum signals_seen seen = SIGNAL_NONE; seen != SIGNAL_STOP; seen = signals_poll(STATUS_POLL_MS)) {
        if (seen == SIGNAL_RELOAD) {
            service_reload(s);
        }
        const char *status = status_now(s);
        if (status != said) {
            said = status;
            notify_send("STATUS=%s", status);
        }
    }
}

void service_run(const struct service *s)
{
    if (ready_wait(s)) {
        service_serve(s);
    }
    notify_send("STOPPING=1\nSTATUS=draining\nEXTEND_TIMEOUT_USEC=%llu",
                (unsigned long long)(s->config->drain_ms + STOP_MORE_MS) * 1000);
}
