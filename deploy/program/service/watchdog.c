#include "deploy/program/service/watchdog.h"

#include <stdlib.h>
#include <unistd.h>

#include "deploy/program/service/notify.h"
#include "proto/base/cond.h"
#include "proto/base/liveness.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"

#define START_LOOK_MS 1000
#define START_MORE_US 30000000 /* how long a start may stand still */
#define LOOKS 8                /* within one time limit of the watchdog */

static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool serving;
    bool ending;
    /* set before the thread runs */
    bool started;
    pthread_t thread;
    pthread_t starter;
    uint64_t limit_ms; /* WatchdogSec=; 0: there is none */
    /* the thread's own */
    uint64_t starter_ns;
    unsigned missed; /* looks since the last WATCHDOG=1 */
} watchdog = {.lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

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
    uint64_t pid = (uint64_t)getpid();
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
        log_error("service.stuck", "a thread does not turn; systemd will end this process unless it goes on",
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

static void *watchdog_run(void *arg)
{
    (void)arg;
    (void)pthread_mutex_lock(&watchdog.lock);
    while (!watchdog.ending && (!watchdog.serving || watchdog.limit_ms > 0)) {
        cond_wait_ms(&watchdog.changed, &watchdog.lock, watchdog_look(watchdog.serving));
    }
    (void)pthread_mutex_unlock(&watchdog.lock);
    return NULL;
}

enum err watchdog_start(void)
{
    watchdog.starter = pthread_self();
    watchdog.limit_ms = watchdog_limit_ms();
    if (pthread_create(&watchdog.thread, NULL, watchdog_run, NULL) != 0) {
        return ERR_LIMIT;
    }
    watchdog.started = true;
    (void)pthread_setname_np(watchdog.thread, "pb-watchdog"); /* for operators' eyes only */
    return OK;
}

static void watchdog_log(bool *flag)
{
    (void)pthread_mutex_lock(&watchdog.lock);
    *flag = true;
    (void)pthread_cond_signal(&watchdog.changed);
    (void)pthread_mutex_unlock(&watchdog.lock);
}

void watchdog_serving(void)
{
    watchdog_log(&watchdog.serving);
}

void watchdog_stop(void)
{
    if (watchdog.started) {
        watchdog_log(&watchdog.ending);
        (void)pthread_join(watchdog.thread, NULL);
        watchdog.started = false;
    }
}
