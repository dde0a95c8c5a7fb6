#include "frontend/acme/acme_renewal.h"

#include <stdio.h>

#include "frontend/acme/acme_client.h"
#include "frontend/acme/acme_key.h"
#include "frontend/acme/acme_lease.h"
#include "frontend/acme/acme_mirror.h"
#include "frontend/acme/acme_store.h"
#include "frontend/net/fiber.h"
#include "proto/base/hash.h"
#include "proto/base/log.h"

#define BATCH_MAX 64                     /* settings that one look at the mirror finds */
#define FAILED_PAUSE_S (6 * ACME_HOUR_S) /* RFC 9773, 4.3.3 */
#define WHY_BYTES 4096

struct inquiry {
    struct acme *acme;
    struct acme_client client;
    struct buf why;
    int64_t again_s; /* when to ask about the present setting again */
};

static void inquiry_fini(struct inquiry *q)
{
    acme_client_fini(&q->client);
    buf_fini(&q->why);
}

/* --- one certificate --- */

struct move {
    const Pb__AcmeName *asked;
    int64_t to_s;
};

/* ERR_STALE: an order, or an operator, has been at this name meanwhile. */
static enum err entry_move(Pb__Setting *setting, struct arena *arena, void *user)
{
    const struct move *m = user;
    Pb__AcmeName *entry = acme_names_find(acme_names_of(setting), m->asked->name);
    (void)arena;
    if (entry == NULL || entry->next_try_s != m->asked->next_try_s || entry->expires_s != m->asked->expires_s ||
        entry->failures > 0) {
        return ERR_STALE;
    }
    entry->next_try_s = m->to_s;
    return OK;
}

static void window_follow(struct inquiry *q, const Pb__Setting *setting, const Pb__AcmeName *entry,
                          struct acme_window window)
{
    struct acme *a = q->acme;
    uint64_t spread = hash_stable(entry->chain.data, entry->chain.len);
    struct move m = {entry, acme_renewal_within_s(&a->plan, entry, window, spread, acme_wall_s(a))};
    if (m.to_s == entry->next_try_s) {
        return;
    }
    enum err e = acme_store_change(a->cfg.backend, setting->kind, setting->name, entry_move, &m);
    if (e != OK) {
        acme_log_storage_error(a, "store the time of a renewal", e);
        q->again_s = acme_wall_s(a) + a->plan.retry_s;
        return;
    }
    log_info("acme.window", "the certificate authority has suggested a renewal time", LOG_STR("name", entry->name),
             LOG_I64("seconds", m.to_s - acme_wall_s(a)),
             LOG_STR("explanation", http_json_text(q->client.json, "explanationURL")));
}

static void query_again_in(struct inquiry *q, int64_t wait_s)
{
    wait_s = wait_s <= 0 || wait_s > ACME_DAY_S ? ACME_DAY_S : wait_s;
    wait_s = wait_s < q->acme->plan.retry_s ? q->acme->plan.retry_s : wait_s;
    if (acme_wall_s(q->acme) + wait_s < q->again_s) {
        q->again_s = acme_wall_s(q->acme) + wait_s;
    }
}

/* An error concerns all certificates: the authority is down, or limits us. */
static enum err certificate_query(struct inquiry *q, const Pb__Setting *setting, const Pb__AcmeName *entry)
{
    struct acme_client *c = &q->client;
    struct acme_window window;
    SCOPED_BUF(url, HTTP_URL_BYTES + ACME_CERTIFICATE_ID_BYTES);
    const char *base = q->acme->renewal.url;
    TRY(buf_printf(&url, "%s%s", base, base[strlen(base) - 1] == '/' ? "" : "/"));
    if (acme_certificate_id(slice_make(entry->chain.data, entry->chain.len), &url) != OK) {
        return OK; /* it names no key of its issuer */
    }
    TRY(buf_append_u8(&url, 0));
    buf_reset(&q->why);
    enum err e = acme_client_get(c, (const char *)buf_slice(&url).p);
    if (e != OK && (c->response.status / 100 != 4 || c->response.status == 429)) {
        return e;
    }
    if (e != OK || !acme_window_read(c->json, &window)) {
        query_again_in(q, FAILED_PAUSE_S);
        return OK;
    }
    query_again_in(q, c->retry_after_s);
    window_follow(q, setting, entry, window);
    return OK;
}

/* --- all of them --- */

/* A name whose renewal has begun keeps its pauses. */
static bool awaits_renewal(const struct acme *a, const Pb__AcmeName *entry)
{
    return entry->chain.len > 0 && entry->failures == 0 && !entry->is_host &&
           acme_name_due_s(&a->plan, entry) > acme_wall_s(a);
}

static enum err setting_query(struct inquiry *q, struct acme_mirror *m, const char *name)
{
    struct acme *a = q->acme;
    Pb__Setting *setting;
    SCOPED_ARENA(arena, ACME_ARENA_BYTES);
    TRY(acme_store_get(a->cfg.backend, m->kind, name, &arena, &setting));
    const Pb__AcmeNames *names = acme_names_of(setting);
    q->again_s = acme_wall_s(a) + ACME_DAY_S;
    for (size_t i = 0; i < names->n_names; i++) {
        if (awaits_renewal(a, names->names[i])) {
            TRY(certificate_query(q, setting, names->names[i]));
        }
    }
    struct acme_row *row = acme_mirror_find(m, name);
    if (row != NULL && row->chains == acme_chains_hash(names)) {
        row->query_s = q->again_s;
    }
    return OK;
}

static size_t rows_due(const struct acme *a, const struct acme_mirror *m, char (*out)[ACME_NAME_BYTES], size_t max)
{
    size_t n = 0;
    int64_t now_s = acme_wall_s(a);
    struct hmap_iter it = hmap_iter_make(&m->rows);
    for (struct hmap_node *node = hmap_iter_next(&it); node != NULL && n < max; node = hmap_iter_next(&it)) {
        const struct acme_row *row = HMAP_ENTRY(node, struct acme_row, node);
        if (row->chains != 0 && row->query_s <= now_s) {
            (void)snprintf(out[n++], ACME_NAME_BYTES, "%s", row->name);
        }
    }
    return n;
}

static enum err mirror_query(struct inquiry *q, struct acme_mirror *m)
{
    char names[BATCH_MAX][ACME_NAME_BYTES];
    size_t n = rows_due(q->acme, m, names, BATCH_MAX);
    for (size_t i = 0; i < n && acme_holds_lease(q->acme) && !fiber_job_stopping(&q->acme->job); i++) {
        TRY(setting_query(q, m, names[i]));
    }
    return OK;
}

/* The directory is read once a day, unless an order has just done so. */
static enum err url_find(struct inquiry *q)
{
    struct acme *a = q->acme;
    if (acme_wall_s(a) < a->renewal.url_until_s) {
        return OK;
    }
    if (a->renewal.url_until_s == 0 && a->urls.account[0] != '\0') {
        q->client.urls = a->urls;
    } else {
        TRY(acme_client_directory(&q->client));
    }
    memcpy(a->renewal.url, q->client.urls.renewal_info, sizeof(a->renewal.url));
    a->renewal.url_until_s = acme_wall_s(a) + ACME_DAY_S;
    return OK;
}

static enum err inquiry_run(struct inquiry *q)
{
    struct acme *a = q->acme;
    TRY(url_find(q));
    if (a->renewal.url[0] == '\0') {
        a->renewal.paused_until_s = a->renewal.url_until_s;
        return OK;
    }
    TRY(mirror_query(q, &a->hosts));
    return mirror_query(q, &a->domains);
}

static void inquiry_main(void *arg)
{
    struct acme *a = arg;
    SCOPED(inquiry_fini) struct inquiry q = {.acme = a};
    buf_init(&q.why, WHY_BYTES);
    acme_client_init(&q.client, a, slice_make(NULL, 0), &q.why);
    enum err e = inquiry_run(&q);
    a->renewal.failures = e == OK ? 0 : a->renewal.failures + 1;
    if (e != OK && !fiber_job_stopping(&a->job)) {
        int64_t pause_s = acme_pause_s(a->plan.retry_s, a->renewal.failures, FAILED_PAUSE_S);
        q.again_s = INT64_MAX;
        query_again_in(&q, q.client.retry_after_s > pause_s ? q.client.retry_after_s : pause_s);
        a->renewal.paused_until_s = q.again_s;
        log_warn("acme.no_window", "cannot ask the certificate authority when to renew a certificate",
                 LOG_SLICE("why", buf_slice(&q.why)), LOG_ERR(e));
    }
    a->renewal.busy = false;
}

enum err acme_renewal_start(struct acme *a)
{
    char name[1][ACME_NAME_BYTES];
    if (!acme_holds_lease(a) || a->renewal.busy || acme_wall_s(a) < a->renewal.paused_until_s ||
        rows_due(a, &a->hosts, name, 1) + rows_due(a, &a->domains, name, 1) == 0) {
        return OK;
    }
    TRY(fiber_spawn(a->job.loop, inquiry_main, a));
    a->renewal.busy = true; /* it runs when this fiber blocks */
    return OK;
}
