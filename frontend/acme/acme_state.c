#include "frontend/acme/acme_state.h"

#include "frontend/backend/backend.h"
#include "proto/base/log.h"

#define LOG_AGAIN_MS 60000

uint64_t acme_mono_ms(void)
{
    return clock_mono_ms(clock_system());
}

int64_t acme_wall_s(const struct acme *a)
{
    return (int64_t)(backend_wall_ms(a->cfg.backend) / 1000);
}

void acme_log_storage_error(struct acme *a, const char *what, enum err e)
{
    if (e == OK || e == ERR_STALE || fiber_job_stopping(&a->job) || acme_mono_ms() < a->log_again_ms) {
        return;
    }
    a->log_again_ms = acme_mono_ms() + LOG_AGAIN_MS;
    log_warn("acme.storage", "ACME cannot access its data in the directory shard now", LOG_STR("what", what),
             LOG_ERR(e));
}
