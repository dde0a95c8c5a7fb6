#include "frontend/acme/acme_try.h"

#include <stdio.h>

#include "frontend/acme/acme_account.h"
#include "frontend/acme/acme_challenge.h"
#include "frontend/acme/acme_key.h"
#include "frontend/acme/acme_lease.h"
#include "frontend/acme/acme_mirror.h"
#include "frontend/acme/acme_order.h"
#include "frontend/acme/acme_store.h"
#include "frontend/net/tls_identity.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"

#define ORDERS_MAX 4
#define SLOT_POLL_MS 50
#define ELSEWHERE_PAUSE_S_MAX (4 * ACME_HOUR_S) /* such a try costs the authority nothing */
#define CLOCK_SKEW_S 300
#define STORE_TRIES 60
#define STORE_PAUSE_MS 1000
#define ERROR_BYTES 480
#define WHY_BYTES 4096

#define ORDERS_HELP "Number of ACME certificate orders, by result."
METRIC_COUNTER_L(metric_issued, "pillarbox_acme_orders_total", ORDERS_HELP, "result=\"issued\"");
METRIC_COUNTER_L(metric_failed, "pillarbox_acme_orders_total", ORDERS_HELP, "result=\"failed\"");
METRIC_COUNTER(
    metric_elsewhere, "pillarbox_acme_elsewhere_total",
    "Number of ACME orders skipped because HTTP requests for the certificate's name do not reach this server.");

void acme_try_metrics_register(void)
{
    metric_register(&metric_issued);
    metric_register(&metric_failed);
    metric_register(&metric_elsewhere);
}

struct attempt {
    struct acme *acme;
    const struct acme_worker *worker;
    Pb__AcmeName stored; /* the entry as the directory has it */
    Pb__AcmeName next;   /* and as it is to be */
    char error[ERROR_BYTES];
    struct buf why, account_key, key, chain;
};

static void attempt_fini(struct attempt *t)
{
    buf_fini(&t->why);
    buf_wipe(&t->account_key);
    buf_wipe(&t->key);
    buf_fini(&t->chain);
}

/* --- the name's entry --- */

/* ERR_STALE: another frontend, or an operator, has been at this name. A new certificate is stored all the same. */
static enum err entry_replace(Pb__Setting *setting, struct arena *arena, void *user)
{
    const struct attempt *t = user;
    Pb__AcmeName *entry = acme_names_find(acme_names_of(setting), t->next.name);
    (void)arena;
    if (entry == NULL) {
        return ERR_NOTFOUND;
    }
    bool untouched = entry->next_try_s == t->stored.next_try_s && entry->authority == t->stored.authority &&
                     entry->expires_s == t->stored.expires_s;
    if (!untouched && t->next.chain.data == t->stored.chain.data) {
        return ERR_STALE;
    }
    *entry = t->next;
    return OK;
}

static enum err entry_store(struct attempt *t)
{
    TRY(acme_store_change(t->acme->cfg.backend, t->worker->kind, t->worker->name, entry_replace, t));
    t->stored = t->next;
    return OK;
}

static void error_set(struct attempt *t, const char *step, enum err e)
{
    struct slice why = t->why.len > 0 ? buf_slice(&t->why) : slice_str(err_text(e));
    (void)snprintf(t->error, sizeof(t->error), "%s: %.*s", step, (int)why.n, (const char *)why.p);
    t->next.error = t->error;
}

static void failure_count(struct attempt *t, int64_t pause_s_max)
{
    t->next.failures++;
    t->next.next_try_s = acme_wall_s(t->acme) + acme_pause_s(t->acme->plan.retry_s, t->next.failures, pause_s_max);
}

/* --- how a try ends --- */

/* Many domains have only some of their names, so that is worth a warning only where clients rely on the name. */
static enum err end_elsewhere(struct attempt *t, enum err e)
{
    bool relied_on = t->worker->kind == t->acme->hosts.kind || t->next.expires_s > acme_wall_s(t->acme);
    error_set(t, "the name does not lead here", e);
    failure_count(t, ELSEWHERE_PAUSE_S_MAX);
    metric_inc(&metric_elsewhere);
    if (relied_on) {
        log_warn("acme.elsewhere",
                 "no certificate is ordered, because HTTP requests for the name do not reach this server",
                 LOG_STR("name", t->next.name), LOG_STR("why", t->error));
    } else if (t->next.failures == 1) {
        log_info("acme.elsewhere",
                 "no certificate is ordered, because HTTP requests for the name do not reach this server",
                 LOG_STR("name", t->next.name), LOG_STR("why", t->error));
    }
    return entry_store(t);
}

static enum err end_failed(struct attempt *t, int64_t retry_after_s)
{
    int64_t now_s = acme_wall_s(t->acme);
    int64_t pause_s = acme_pause_s(t->acme->plan.retry_s, t->next.failures, ACME_DAY_S);
    t->next.next_try_s = now_s + (retry_after_s > pause_s ? retry_after_s : pause_s);
    metric_inc(&metric_failed);
    log_warn("acme.failed", "a certificate order has failed", LOG_STR("name", t->next.name), LOG_STR("why", t->error),
             LOG_U64("failures", t->next.failures), LOG_I64("retry_seconds", t->next.next_try_s - now_s));
    return entry_store(t);
}

/* Authorities limit how often they issue for a name, so the certificate waits out an election in storage. */
static enum err end_issued(struct attempt *t)
{
    enum err e = entry_store(t);
    for (int i = 0; i < STORE_TRIES && (e == ERR_TIMEOUT || e == ERR_UNAVAILABLE || e == ERR_OVERLOAD); i++) {
        TRY(fiber_job_sleep(&t->acme->job, STORE_PAUSE_MS));
        e = entry_store(t);
    }
    TRY(e);
    metric_inc(&metric_issued);
    log_info("acme.issued", "a certificate was issued", LOG_STR("name", t->next.name),
             LOG_I64("days", (t->next.expires_s - acme_wall_s(t->acme)) / ACME_DAY_S));
    return OK;
}

/* --- the order --- */

static void identity_drop(struct tls_identity **id)
{
    tls_identity_unref(*id);
}

static bool facts_name(const struct tls_facts *facts, const char *name)
{
    for (size_t i = 0; i < facts->n_names; i++) {
        if (strcmp(facts->names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

/* Nothing takes the place of the old certificate that would serve clients worse. */
static enum err chain_accept(struct attempt *t)
{
    int64_t now_s = acme_wall_s(t->acme);
    SCOPED(identity_drop) struct tls_identity *id = NULL;
    TRY(tls_identity_parse(buf_slice(&t->chain), buf_slice(&t->key), &id, &t->why));
    const struct tls_facts *facts = tls_identity_facts(id);
    if (!facts_name(facts, t->next.name)) {
        return EXPLAIN(&t->why, ERR_TLS, "the issued certificate is for another name");
    }
    if (facts->not_after_s <= now_s || facts->not_before_s > now_s + CLOCK_SKEW_S) {
        return EXPLAIN(&t->why, ERR_TLS, "the issued certificate is not valid now");
    }
    t->next.chain = (ProtobufCBinaryData){.len = t->chain.len, .data = t->chain.base};
    t->next.key = (ProtobufCBinaryData){.len = t->key.len, .data = t->key.base};
    t->next.expires_s = facts->not_after_s;
    t->next.next_try_s = acme_renewal_s(&t->acme->plan, facts->not_before_s, facts->not_after_s, now_s);
    t->next.failures = 0;
    t->next.error = (char *)(uintptr_t) "";
    return OK;
}

static enum err certificate_get(struct attempt *t, struct acme_client *c)
{
    TRY(acme_key_generate(&t->key));
    TRY(acme_order(c, t->next.name, buf_slice(&t->key), slice_make(t->next.chain.data, t->next.chain.len), &t->chain));
    return chain_accept(t);
}

static enum err order_run(struct attempt *t)
{
    struct acme *a = t->acme;
    TRY(acme_account_key(a, &t->account_key));
    failure_count(t, ACME_DAY_S);
    t->next.error = (char *)(uintptr_t) "an order was started and has not finished yet";
    TRY(entry_store(t));
    SCOPED(acme_client_fini) struct acme_client client;
    acme_client_init(&client, a, buf_slice(&t->account_key), &t->why);
    enum err e = certificate_get(t, &client);
    if (e != OK && fiber_job_stopping(&a->job)) {
        return ERR_SHUTDOWN;
    }
    if (e != OK) {
        error_set(t, "the authority", e);
    }
    acme_log_storage_error(a, "store the pause", acme_account_note(&client, t->next.name, t->error));
    return e == OK ? end_issued(t) : end_failed(t, client.retry_after_s);
}

/* One order goes first while it is not known that the authority works. */
static enum err order_when_allowed(struct attempt *t)
{
    struct acme *a = t->acme;
    while (a->orders >= (a->urls.account[0] == '\0' ? 1 : ORDERS_MAX)) {
        TRY(fiber_job_sleep(&a->job, SLOT_POLL_MS));
    }
    if (!acme_holds_lease(a)) {
        return ERR_NOT_LEADER;
    }
    a->orders++;
    enum err e = order_run(t);
    a->orders--;
    return e;
}

/* A name in a domain that is also a frontend's host name gets its certificate as that. */
static enum err attempt_run(struct attempt *t)
{
    struct acme *a = t->acme;
    t->next.is_host = t->worker->kind != a->hosts.kind && acme_mirror_find(&a->hosts, t->next.name) != NULL;
    if (t->next.is_host) {
        t->next.next_try_s = acme_wall_s(a) + ACME_DAY_S;
        return entry_store(t);
    }
    enum err e = acme_name_points_here(a, t->next.name, &t->why);
    if (!acme_holds_lease(a)) {
        return ERR_NOT_LEADER;
    }
    return e == OK ? order_when_allowed(t) : end_elsewhere(t, e);
}

enum err acme_try(const struct acme_worker *w, const Pb__AcmeName *entry)
{
    SCOPED(attempt_fini) struct attempt t = {.acme = w->acme, .worker = w, .stored = *entry, .next = *entry};
    buf_init(&t.why, WHY_BYTES);
    buf_init(&t.account_key, ACME_KEY_BYTES_MAX);
    buf_init(&t.key, ACME_KEY_BYTES_MAX);
    buf_init(&t.chain, ACME_CHAIN_BYTES_MAX);
    if (entry->authority != w->acme->plan.authority) {
        t.next.authority = w->acme->plan.authority;
        t.next.failures = 0;
    }
    return attempt_run(&t);
}
