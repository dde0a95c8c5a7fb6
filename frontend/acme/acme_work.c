#include "frontend/acme/acme_work.h"

#include <stdio.h>

#include "frontend/acme/acme_account.h"
#include "frontend/acme/acme_challenge.h"
#include "frontend/acme/acme_key.h"
#include "frontend/acme/acme_lease.h"
#include "frontend/acme/acme_mirror.h"
#include "frontend/acme/acme_store.h"
#include "frontend/acme/acme_try.h"
#include "frontend/net/fiber.h"
#include "proto/base/metrics.h"

METRIC_GAUGE(metric_due, "pillarbox_acme_due",
             "Number of domains and host names that are due for an ACME order. Reported by the frontend that orders "
             "certificates.");

static enum err setting_work(const struct acme_worker *w)
{
    struct acme *a = w->acme;
    Pb__Setting *setting;
    bool changed;
    SCOPED_ARENA(arena, ACME_ARENA_BYTES);
    TRY(acme_store_get(a->cfg.backend, w->kind, w->name, &arena, &setting));
    const Pb__AcmeNames *names = acme_names_of(setting);
    if (setting->version == 0) {
        return OK;
    }
    if (w->kind == a->hosts.kind && names->wanted_s < acme_wall_s(a) - ACME_HOST_UNUSED_S) {
        return acme_store_remove(a->cfg.backend, setting);
    }
    TRY(acme_plan_apply(&a->plan, setting, acme_wall_s(a), &arena, &changed));
    if (changed) {
        return acme_store_put(a->cfg.backend, setting); /* the next round sees what is due in it */
    }
    for (size_t i = 0; i < names->n_names; i++) {
        if (acme_name_due_s(&a->plan, names->names[i]) <= acme_wall_s(a)) {
            TRY(acme_try(w, names->names[i]));
        }
    }
    return OK;
}

/* A setting that could not be written is still due. It waits as after a failure, and leaves the workers to others. */
static void setting_postpone(const struct acme_worker *w)
{
    struct acme *a = w->acme;
    int64_t until_s = acme_wall_s(a) + a->plan.retry_s;
    struct acme_row *row = acme_mirror_find(w->kind == a->hosts.kind ? &a->hosts : &a->domains, w->name);
    for (int u = 0; row != NULL && u < ACME_URGENCIES; u++) {
        if (row->due.at_s[u] < until_s) {
            row->due.at_s[u] = until_s;
        }
    }
}

static void worker_main(void *arg)
{
    struct acme_worker *w = arg;
    enum err e = setting_work(w);
    if (e != OK && e != ERR_THROTTLED && e != ERR_NOT_LEADER && e != ERR_NOTFOUND && e != ERR_STALE) {
        acme_log_storage_error(w->acme, w->name, e);
        setting_postpone(w);
    }
    w->busy = false;
}

/* --- the round --- */

static bool is_worked_on(const struct acme *a, Pb__SettingKind kind, const char *name)
{
    for (size_t i = 0; i < ACME_WORKERS; i++) {
        if (a->workers[i].busy && a->workers[i].kind == kind && strcmp(a->workers[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* ERR_LIMIT: no worker is free. */
static enum err worker_start(struct acme *a, Pb__SettingKind kind, const char *name)
{
    struct acme_worker *w = a->workers;
    while (w->busy) {
        if (++w == a->workers + ACME_WORKERS) {
            return ERR_LIMIT;
        }
    }
    *w = (struct acme_worker){.acme = a, .kind = kind};
    (void)snprintf(w->name, sizeof(w->name), "%s", name);
    TRY(fiber_spawn(a->job.loop, worker_main, w));
    w->busy = true; /* it runs when this fiber blocks */
    return OK;
}

static enum err workers_start(struct acme *a, const struct acme_mirror *m, enum acme_urgency urgency)
{
    int64_t now_s = acme_wall_s(a);
    struct hmap_iter it = hmap_iter_make(&m->rows);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        const struct acme_row *row = HMAP_ENTRY(n, struct acme_row, node);
        if (row->due.at_s[urgency] <= now_s && !is_worked_on(a, m->kind, row->name)) {
            TRY(worker_start(a, m->kind, row->name));
        }
    }
    return OK;
}

static enum err workers_start_all(struct acme *a)
{
    SCOPED(buf_wipe) struct buf key;
    buf_init(&key, ACME_KEY_BYTES_MAX);
    TRY(acme_account_key(a, &key)); /* says whether orders pause */
    TRY(acme_self_check_refresh(a));
    for (int u = 0; u < ACME_URGENCIES; u++) {
        TRY(workers_start(a, &a->hosts, (enum acme_urgency)u));
        TRY(workers_start(a, &a->domains, (enum acme_urgency)u));
    }
    return OK;
}

static int64_t acme_work_rows_due(const struct acme_mirror *m, int64_t now_s)
{
    int64_t n_due = 0;
    struct hmap_iter it = hmap_iter_make(&m->rows);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        const int64_t *at_s = HMAP_ENTRY(n, struct acme_row, node)->due.at_s;
        n_due += at_s[ACME_URGENT] <= now_s || at_s[ACME_FIRST_TRY] <= now_s || at_s[ACME_FAILED_BEFORE] <= now_s;
    }
    return n_due;
}

enum err acme_work_start(struct acme *a)
{
    int64_t n_due = 0;
    if (acme_holds_lease(a)) {
        n_due = acme_work_rows_due(&a->hosts, acme_wall_s(a)) + acme_work_rows_due(&a->domains, acme_wall_s(a));
    }
    metric_set(&metric_due, n_due);
    if (n_due == 0) {
        return OK;
    }
    enum err e = workers_start_all(a);
    if (e == ERR_LIMIT || e == ERR_THROTTLED) {
        return OK;
    }
    return e;
}
