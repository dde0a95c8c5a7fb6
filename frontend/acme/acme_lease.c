#include "frontend/acme/acme_lease.h"

#include "proto/base/log.h"
#include "proto/base/metrics.h"

METRIC_GAUGE(metric_leader, "pillarbox_acme_leader", "1 on the frontend that currently orders ACME certificates.");

bool acme_holds_lease(const struct acme *a)
{
    return lease_held(&a->lease) && !fiber_job_stopping(&a->job);
}

void acme_lease_run(struct acme *a)
{
    bool led = false;
    do {
        acme_log_storage_error(a, "keep the lease", lease_renew(&a->lease));
        if (acme_holds_lease(a) && !led) {
            log_info("acme.leader", "this frontend is now responsible for ordering certificates");
        }
        led = acme_holds_lease(a);
        metric_set(&metric_leader, led);
    } while (fiber_job_sleep(&a->job, lease_renew_ms(&a->lease)) == OK);
    lease_give_up(&a->lease);
}
