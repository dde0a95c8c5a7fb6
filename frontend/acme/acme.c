/* ACME's thread, and the round in which it looks at the directory. */
#include "frontend/acme/acme.h"

#include <stdio.h>

#include "frontend/acme/acme_adopt.h"
#include "frontend/acme/acme_lease.h"
#include "frontend/acme/acme_mirror.h"
#include "frontend/acme/acme_renewal.h"
#include "frontend/acme/acme_state.h"
#include "frontend/acme/acme_try.h"
#include "frontend/acme/acme_work.h"
#include "frontend/backend/backend.h"
#include "frontend/net/fiber.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/message/domain_name.h"
#include "proto/message/idn.h"

#define ROUND_MS_MAX 3000
#define ROUNDS_PER_LEASE 20
#define LEVEL_POLL_MS 100
#define READY_MS_MAX 60000
#define WAITING_FIRST_MS 3000 /* a new cluster reaches its level sooner */
#define WAITING_AGAIN_MS (3600 * 1000)
#define CHALLENGES_BYTES_MAX (1024 * 1024)

bool acme_ready(const struct acme *a)
{
    return acme_mono_ms() >= __atomic_load_n(&a->ready_ms, __ATOMIC_ACQUIRE);
}

/* --- the thread --- */

static void ready_now(struct acme *a)
{
    __atomic_store_n(&a->ready_ms, 0, __ATOMIC_RELEASE);
}

static enum err await_level(struct acme *a)
{
    uint64_t log_ms = acme_mono_ms() + WAITING_FIRST_MS;
    for (;;) {
        bool known = backend_ready(a->cfg.backend);
        if (backend_has(a->cfg.backend, FEATURE_ACME)) {
            return OK;
        }
        if (known) {
            ready_now(a); /* such a cluster has no certificates that clients could miss */
        }
        if (known && acme_mono_ms() >= log_ms) {
            log_warn("acme.waiting",
                     "ACME orders no certificates until all storage nodes run this version of Pillarbox",
                     LOG_U64("cluster_level", backend_level(a->cfg.backend)), LOG_U64("needs", FEATURE_ACME));
            log_ms = acme_mono_ms() + WAITING_AGAIN_MS;
        }
        TRY(fiber_job_sleep(&a->job, LEVEL_POLL_MS));
    }
}

static enum err mirrors_update(struct acme *a)
{
    if (a->cfg.hosts_only) {
        return acme_mirror_update_own(a);
    }
    TRY(acme_mirror_update(a, &a->hosts));
    return acme_mirror_update(a, &a->domains);
}

static void acme_round(struct acme *a)
{
    if (!a->cfg.follows) {
        acme_log_storage_error(a, "announce the host name", acme_announce_hosts(a));
    }
    enum err e = mirrors_update(a);
    if (e != OK) {
        acme_log_storage_error(a, "read certificates", e);
        return;
    }
    ready_now(a);
    if (a->cfg.follows) {
        return;
    }
    acme_log_storage_error(a, "begin orders", acme_work_start(a));
    acme_log_storage_error(a, "ask when to renew", acme_renewal_start(a));
    acme_log_storage_error(a, "add new domains", acme_adopt_domains(a));
}

static void lease_fiber(void *arg)
{
    acme_lease_run(arg);
}

static enum err acme_run(struct acme *a)
{
    TRY(fiber_job_await(&a->job)); /* acme_begin */
    TRY(await_level(a));
    if (!a->cfg.follows) {
        TRY(fiber_spawn(a->job.loop, lease_fiber, a));
    }
    for (;;) {
        acme_round(a);
        TRY(fiber_job_sleep(&a->job, u64_min(a->cfg.lease_ms / ROUNDS_PER_LEASE, ROUND_MS_MAX)));
    }
}

static void acme_main(void *arg)
{
    enum err e = acme_run(arg);
    if (e != ERR_SHUTDOWN) {
        log_error("acme.start", "ACME is disabled because there is not enough memory", LOG_ERR(e));
    }
}

/* --- life --- */

static void hostname_take(struct acme *a)
{
    struct slice ascii;
    SCOPED_ARENA(arena, ACME_ARENA_BYTES);
    if (idn_to_ascii(&arena, slice_str(a->cfg.hostname), &ascii) == OK) {
        (void)snprintf(a->hostname, sizeof(a->hostname), "%.*s", (int)ascii.n, (const char *)ascii.p);
    }
    if (!domain_name_valid(slice_str(a->hostname), DOMAIN_HOST)) {
        a->hostname[0] = '\0';
        log_warn("acme.hostname",
                 "no certificate is ordered for the host name, because it is not a fully qualified DNS name",
                 LOG_STR("hostname", a->cfg.hostname));
    }
}

static enum err acme_init(struct acme *a, struct buf *why)
{
    TRY(acme_plan_init(&a->plan, a->cfg.names, a->cfg.directory, a->cfg.retry_ms));
    if (!acme_plan_extend(&a->plan, a->cfg.more_names)) {
        log_warn("acme.names_full",
                 "some host names that https.listen needs were not added to the ACME certificates, because the list in "
                 "acme.names has reached its maximum length",
                 LOG_STR("names", a->cfg.more_names));
    }
    TRY(tls_client_new(a->cfg.authorities, &a->tls_client, why));
    TRY(dns_open(&a->cfg.dns, &a->dns, why));
    hostname_take(a);
    a->ready_ms = acme_mono_ms() + READY_MS_MAX;
    a->lease = lease_make(a->cfg.backend, PB__SETTING_KIND__SETTING_ACME_LEASE, a->cfg.lease_ms);
    a->hosts.kind = PB__SETTING_KIND__SETTING_ACME_HOST;
    a->domains.kind = PB__SETTING_KIND__SETTING_ACME_DOMAIN;
    acme_try_metrics_register();
    return fiber_job_start(&a->job, "pb-acme", acme_main, a);
}

enum err acme_open(const struct acme_config *cfg, struct acme **out, struct buf *why)
{
    TRY(acme_config_check(cfg, why));
    struct acme *a = mem_zalloc(sizeof(*a));
    TRY_ALLOC(a);
    a->cfg = *cfg;
    lookup_cache_init(&a->challenges, clock_system(), CHALLENGES_BYTES_MAX);
    enum err e = acme_init(a, why);
    if (e != OK) {
        acme_close(a);
        return e;
    }
    *out = a;
    return OK;
}

void acme_begin(struct acme *a)
{
    fiber_job_wake(&a->job);
}

void acme_close(struct acme *a)
{
    if (a == NULL) {
        return;
    }
    fiber_job_cancel(&a->job);
    if (a->dns != NULL) {
        dns_stop(a->dns);
    }
    fiber_job_stop(&a->job);
    dns_close(a->dns);
    tls_client_free(a->tls_client);
    acme_mirror_fini(&a->hosts);
    acme_mirror_fini(&a->domains);
    lookup_cache_fini(&a->challenges);
    mem_free(a);
}
