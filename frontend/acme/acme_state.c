#include "frontend/acme/acme_state.h"

#include "frontend/backend/backend.h"
#include "frontend/net/fiber.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"

#define SLEEP_STEP_MS 100
#define LOG_AGAIN_MS 60000

bool acme_stopped(const struct acme *a)
{
    return __atomic_load_n(&a->stopped, __ATOMIC_ACQUIRE);
}

uint64_t acme_mono_ms(void)
{
    return clock_mono_ms(clock_system());
}

int64_t acme_wall_s(const struct acme *a)
{
    return (int64_t)(backend_wall_ms(a->cfg.backend) / 1000);
}

enum err acme_sleep(const struct acme *a, uint64_t ms)
{
    uint64_t until_ms = acme_mono_ms() + ms;
    for (uint64_t left_ms = ms; !acme_stopped(a); left_ms = u64_minus(until_ms, acme_mono_ms())) {
        if (left_ms == 0) {
            return OK;
        }
        fiber_sleep(u64_min(left_ms, SLEEP_STEP_MS));
    }
    return ERR_SHUTDOWN;
}

void acme_log_storage_error(struct acme *a, const char *what, enum err e)
{
    if (e == OK || e == ERR_STALE || acme_stopped(a) || acme_mono_ms() < a->log_again_ms) {
        return;
    }
    a->log_again_ms = acme_mono_ms() + LOG_AGAIN_MS;
    log_warn("acme.storage", "ACME cannot use the directory now", LOG_STR("what", what), LOG_ERR(e));
}
