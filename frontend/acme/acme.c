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
            log_warn("acme.waiting", "ACME waits until all storage nodes run this version",
                     LOG_U64("cluster_level", backend_level(a->cfg.backend)), LOG_U64("needs", FEATURE_ACME));
            log_ms = acme_mono_ms() + WAITING_AGAIN_MS;
        }
        TRY(acme_sleep(a, LEVEL_POLL_MS));
    }
}

static void acme_round(struct acme *a)
{
    acme_log_storage_error(a, "announce the host name", acme_announce_host(a));
    enum err e = acme_mirror_update(a, &a->hosts);
    if (e == OK) {
        e = acme_mirror_update(a, &a->domains);
    }
    if (e != OK) {
        acme_log_storage_error(a, "read certificates", e);
        return;
    }
    ready_now(a);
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
    TRY(await_level(a));
    TRY(fiber_spawn(a->loop, lease_fiber, a));
    for (;;) {
        acme_round(a);
        TRY(acme_sleep(a, u64_min(a->cfg.lease_ms / ROUNDS_PER_LEASE, ROUND_MS_MAX)));
    }
}

static void log_cannot_run(enum err e)
{
    log_error("acme.start", "ACME has no memory for its work, and does nothing", LOG_ERR(e));
}

static void acme_main(void *arg)
{
    struct acme *a = arg;
    enum err e = acme_run(a);
    if (e != ERR_SHUTDOWN) {
        log_cannot_run(e);
    }
    while (loop_fibers(a->loop) > 1) {
        fiber_sleep(10);
    }
    loop_stop(a->loop);
}

static void acme_on_begin(struct loop *l, struct loop_task *t)
{
    enum err e = fiber_spawn(l, acme_main, LIST_ENTRY(t, struct acme, begin_task));
    if (e != OK) {
        log_cannot_run(e);
        loop_stop(l);
    }
}

static void *acme_thread(void *arg)
{
    loop_run(arg);
    return NULL;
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
        log_warn("acme.hostname", "the host name gets no certificate: it is no full name in DNS",
                 LOG_STR("hostname", a->cfg.hostname));
    }
}

static enum err acme_init(struct acme *a, struct buf *why)
{
    const struct loop_config loop = {.backend = a->cfg.io, .fibers_max = 2 * ACME_WORKERS};
    TRY(acme_plan_init(&a->plan, a->cfg.names, a->cfg.directory, a->cfg.retry_ms));
    TRY(tls_client_new(a->cfg.authorities, &a->tls_client, why));
    TRY(dns_open(&a->cfg.dns, &a->dns, why));
    TRY(loop_new(&loop, &a->loop));
    hostname_take(a);
    a->ready_ms = acme_mono_ms() + READY_MS_MAX;
    a->lease = lease_make(a->cfg.backend, PB__SETTING_KIND__SETTING_ACME_LEASE, a->cfg.lease_ms);
    a->hosts.kind = PB__SETTING_KIND__SETTING_ACME_HOST;
    a->domains.kind = PB__SETTING_KIND__SETTING_ACME_DOMAIN;
    acme_try_metrics_register();
    if (pthread_create(&a->thread, NULL, acme_thread, a->loop) != 0) {
        return ERR_LIMIT;
    }
    (void)pthread_setname_np(a->thread, "pb-acme"); /* for operators' eyes only */
    a->running = true;
    return OK;
}

enum err acme_open(const struct acme_config *cfg, struct acme **out, struct buf *why)
{
    TRY(acme_config_check(cfg, why));
    struct acme *a = mem_zalloc(sizeof(*a));
    if (a == NULL) {
        return ERR_NOMEM;
    }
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
    a->begin_task.fn = acme_on_begin;
    loop_post(a->loop, &a->begin_task);
}

static void thread_end(struct acme *a)
{
    __atomic_store_n(&a->stopped, true, __ATOMIC_RELEASE);
    dns_stop(a->dns);
    if (a->begin_task.fn == NULL) {
        loop_stop(a->loop);
    }
    (void)pthread_join(a->thread, NULL);
}

void acme_close(struct acme *a)
{
    if (a == NULL) {
        return;
    }
    if (a->running) {
        thread_end(a);
    }
    dns_close(a->dns);
    if (a->loop != NULL) {
        loop_free(a->loop);
    }
    tls_client_free(a->tls_client);
    acme_mirror_fini(&a->hosts);
    acme_mirror_fini(&a->domains);
    lookup_cache_fini(&a->challenges);
    mem_free(a);
}
