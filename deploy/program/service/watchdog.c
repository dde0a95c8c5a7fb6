#include "deploy/program/service/watchdog.h"

#include <stdlib.h>

#include "deploy/program/service/main_pid.h"
#include "deploy/program/service/notify.h"
#include "proto/base/job.h"
#include "proto/base/liveness.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"

#define START_LOOK_MS 1000
#define START_MORE_US 30000000 /* how long a start may stand still */
#define LOOKS 8                /* within one time limit of the watchdog */

static struct {
    struct job job;
    bool serving; /* atomic */
    /* set before the thread runs */
    pthread_t starter;
    uint64_t limit_ms; /* WatchdogSec=; 0: there is none */
    /* the thread's own */
    uint64_t starter_ns;
    unsigned missed; /* looks since the last WATCHDOG=1 */
} watchdog;

static uint64_t variable_number(const char *name, uint64_t fallback)
{
    uint64_t v;
    if (slice_u64(slice_str(getenv(name)), &v) != OK) {
        return fallback;
    }
    return v;
}

/* sd_watchdog_enabled(3) */
static uint64_t watchdog_limit_ms(void)
{
    uint64_t pid = (uint64_t)main_pid();
    if (variable_number("WATCHDOG_PID", pid) != pid) {
        return 0;
    }
    return variable_number("WATCHDOG_USEC", 0) / 1000;
}

static void start_look(void)
{
    uint64_t used_ns = liveness_cpu_ns(watchdog.starter);
    if (used_ns != watchdog.starter_ns || liveness_disk_wait()) {
        notify_send("EXTEND_TIMEOUT_USEC=%d", START_MORE_US);
    }
    watchdog.starter_ns = used_ns;
}

static void liveness_check(void)
{
    const char *silent = liveness_take_stalled();
    if (silent == NULL || liveness_disk_wait()) {
        watchdog.missed = 0;
        notify_send("WATCHDOG=1");
    } else if (++watchdog.missed == LOOKS - 2) {
        log_error("service.stuck", "a thread is stuck; systemd will terminate this process unless the thread resumes",
                  LOG_STR("thread", silent), LOG_U64("ms", watchdog.limit_ms / LOOKS * watchdog.missed));
    }
}

/* Returns the time until the next look. */
static uint64_t watchdog_look(bool serving)
{
    if (!serving) {
        start_look();
        return START_LOOK_MS;
    }
    liveness_check();
    return u64_max(watchdog.limit_ms / LOOKS, 1);
}

static void watchdog_run(void *arg)
{
    bool serving;
    (void)arg;
    do {
        serving = __atomic_load_n(&watchdog.serving, __ATOMIC_ACQUIRE);
    } while ((!serving || watchdog.limit_ms > 0) && job_sleep(&watchdog.job, watchdog_look(serving)) == OK);
}

enum err watchdog_start(void)
{
    watchdog.starter = pthread_self();
    watchdog.limit_ms = watchdog_limit_ms();
    return job_start(&watchdog.job, "pb-watchdog", watchdog_run, NULL);
}

void watchdog_serving(void)
{
    __atomic_store_n(&watchdog.serving, true, __ATOMIC_RELEASE);
    job_wake(&watchdog.job);
}

void watchdog_stop(void)
{
    job_stop(&watchdog.job);
}
