#include "deploy/program/service/watchdog.h"

#include <stdlib.h>
#include <unistd.h>

#include "deploy/program/service/notify.h"
#include "proto/base/cond.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/pulse.h"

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
} dog = {.lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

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
    uint64_t used_ns = pulse_cpu_ns(dog.starter);
    if (used_ns != dog.starter_ns || pulse_disk_wait()) {
        notify_send("EXTEND_TIMEOUT_USEC=%d", START_MORE_US);
    }
    dog.starter_ns = used_ns;
}

static void pulses_look(void)
{
    const char *silent = pulses_take();
    if (silent == NULL || pulse_disk_wait()) {
        dog.missed = 0;
        notify_send("WATCHDOG=1");
    } else if (++dog.missed == LOOKS - 2) {
        log_error("service.stuck", "a thread does not turn; systemd will end this process unless it goes on",
                  LOG_STR("thread", silent), LOG_U64("ms", dog.limit_ms / LOOKS * dog.missed));
    }
}

/* Returns the time until the next look. */
static uint64_t watchdog_look(bool serving)
{
    if (!serving) {
        start_look();
        return START_LOOK_MS;
    }
    pulses_look();
    return u64_max(dog.limit_ms / LOOKS, 1);
}

static void *watchdog_run(void *arg)
{
    (void)arg;
    (void)pthread_mutex_lock(&dog.lock);
    while (!dog.ending && (!dog.serving || dog.limit_ms > 0)) {
        cond_wait_ms(&dog.changed, &dog.lock, watchdog_look(dog.serving));
    }
    (void)pthread_mutex_unlock(&dog.lock);
    return NULL;
}

enum err watchdog_start(void)
{
    dog.starter = pthread_self();
    dog.limit_ms = watchdog_limit_ms();
    if (pthread_create(&dog.thread, NULL, watchdog_run, NULL) != 0) {
        return ERR_LIMIT;
    }
    dog.started = true;
    (void)pthread_setname_np(dog.thread, "pb-watchdog"); /* for operators' eyes only */
    return OK;
}

static void watchdog_tell(bool *flag)
{
    (void)pthread_mutex_lock(&dog.lock);
    *flag = true;
    (void)pthread_cond_signal(&dog.changed);
    (void)pthread_mutex_unlock(&dog.lock);
}

void watchdog_serving(void)
{
    watchdog_tell(&dog.serving);
}

void watchdog_stop(void)
{
    if (dog.started) {
        watchdog_tell(&dog.ending);
        (void)pthread_join(dog.thread, NULL);
        dog.started = false;
    }
}
