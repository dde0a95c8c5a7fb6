/* Which frontend orders. The holder of the lease rewrites it again and again. Another frontend takes it when it has
 * seen the same version for the lease's whole duration, by its own monotonic clock. No clocks are compared. */
#include "frontend/acme/acme_internal.h"
#include "frontend/acme/acme_store.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"

#define TURNS_PER_LEASE 6

METRIC_GAUGE(metric_leader, "pillarbox_acme_leader", "1 on the frontend that orders certificates");

struct sighting {
    uint64_t version;
    uint64_t since_ms;
};

bool acme_leads(const struct acme *a)
{
    return acme_now_ms() < a->leads_until_ms && !acme_stopped(a);
}

static bool lease_is_free(const Pb__Setting *lease, struct sighting *seen)
{
    if (lease->version != seen->version) {
        *seen = (struct sighting){.version = lease->version, .since_ms = acme_now_ms()};
    }
    return acme_now_ms() - seen->since_ms >= lease->acme_lease->duration_ms;
}

static enum err lease_turn(struct acme *a, struct sighting *seen)
{
    Pb__Setting *lease;
    SCOPED_ARENA(arena, ACME_ARENA_BYTES);
    uint64_t began_ms = acme_now_ms();
    TRY(acme_store_get(a->cfg.backend, PB__SETTING_KIND__SETTING_ACME_LEASE, "*", &arena, &lease));
    if (lease->acme_lease->holder != a->id && !lease_is_free(lease, seen)) {
        a->leads_until_ms = 0;
        return OK;
    }
    lease->acme_lease->holder = a->id;
    lease->acme_lease->duration_ms = (uint32_t)a->cfg.lease_ms;
    TRY(acme_store_put(a->cfg.backend, lease));
    a->leads_until_ms = began_ms + a->cfg.lease_ms;
    return OK;
}

/* A lease without a duration is free at once. */
static enum err lease_give_up(Pb__Setting *lease, struct arena *arena, void *user)
{
    const struct acme *a = user;
    (void)arena;
    if (lease->acme_lease->holder != a->id) {
        return ERR_NOTFOUND;
    }
    lease->acme_lease->duration_ms = 0;
    return OK;
}

void acme_lease_run(struct acme *a)
{
    struct sighting seen = {.version = 0};
    bool led = false;
    do {
        acme_complain(a, "keep the lease", lease_turn(a, &seen));
        if (acme_leads(a) && !led) {
            log_info("acme.leader", "this frontend orders the certificates");
        }
        led = acme_leads(a);
        metric_set(&metric_leader, led);
    } while (acme_sleep(a, a->cfg.lease_ms / TURNS_PER_LEASE) == OK);
    if (acme_now_ms() < a->leads_until_ms) {
        enum err e = acme_store_change(a->cfg.backend, PB__SETTING_KIND__SETTING_ACME_LEASE, "*", lease_give_up, a);
        (void)e; /* then the lease runs out */
    }
}
