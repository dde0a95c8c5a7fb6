#include "storage/node/requests/mx_mail.h"

#include "proto/base/hash.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/pool.h"
#include "proto/base/scope.h"
#include "storage/apply/delivery/sending.h"
#include "storage/method/method.h"
#include "storage/node/cluster/forward.h"
#include "storage/node/requests/mx_rules.h"

#define THREADS 4
#define WAITING_MAX 256 /* each holds one of the RPC server's contexts */
#define CHECK_MS_MAX 10000
#define ARENA_BYTES (16 * 1024 * 1024)
#define RATES 65536
#define RATE_PROBES 16
#define HOUR_US UINT64_C(3600000000)
#define LOG_PAUSE_MS 1000

#define METRIC_REFUSED(var, labels)                                                                                    \
    METRIC_COUNTER_L(var, "pillarbox_mx_mail_refused_total",                                                           \
                     "Number of messages from MX frontends that storage refused to queue, by reason.", labels)
METRIC_REFUSED(metric_no_rule, "reason=\"no_rule\"");
METRIC_REFUSED(metric_rate, "reason=\"rate\"");

/* A rate is the time at which all that was counted has expired. */
struct named_rate {
    uint64_t hash;
    uint64_t us;
};

struct mx_mail {
    const struct cluster *cluster;
    struct mx_config cfg;
    struct proposer *proposer;
    struct linear *linear;
    struct pool *threads;
    /* Under its lock. */
    struct rpc_request *waiting[WAITING_MAX];
    uint32_t first, n_waiting;
    uint64_t next_log_ms;
    struct named_rate *rates;
    uint64_t total_us, dsns_us;
};

/* --- rates, with the lock held --- */

/* An hour's worth may come at once. The request that passes the limit is the last one, so any size gets through. */
static bool rate_allows(const struct mx_mail *x, uint64_t rate_us, uint32_t per_hour)
{
    return per_hour == 0 || rate_us + HOUR_US / per_hour <= clock_mono_ms(x->cluster->node->clock) * 1000 + HOUR_US;
}

static enum err rate_take(const struct mx_mail *x, uint64_t *io_rate_us, uint32_t per_hour, uint64_t n)
{
    if (!rate_allows(x, *io_rate_us, per_hour)) {
        return ERR_THROTTLED;
    }
    if (per_hour != 0) {
        *io_rate_us = u64_max(*io_rate_us, clock_mono_ms(x->cluster->node->clock) * 1000) + n * (HOUR_US / per_hour);
    }
    return OK;
}

/* A new name takes the lowest rate near its place, which has nearly always expired. */
static uint64_t *rate_of(const struct mx_mail *x, const char *name)
{
    uint8_t folded[512];
    const size_t n = size_min(strlen(name), sizeof(folded));
    for (size_t i = 0; i < n; i++) {
        folded[i] = (uint8_t)(name[i] | 0x20);
    }
    const uint64_t hash = hash_table_key(folded, n);
    struct named_rate *lowest = &x->rates[hash % RATES];
    for (size_t i = 0; i < RATE_PROBES; i++) {
        struct named_rate *rate = &x->rates[(hash + i) % RATES];
        if (rate->hash == hash) {
            return &rate->us;
        }
        if (rate->us < lowest->us) {
            lowest = rate;
        }
    }
    lowest->hash = hash;
    return &lowest->us;
}

static enum err count_targets(struct mx_mail *x, const Pb__QueueMail *mail)
{
    for (size_t i = 0; i < mail->n_parcels; i++) {
        for (size_t k = 0; k < mail->parcels[i]->n_rcpts; k++) {
            TRY(rate_take(x, rate_of(x, mail->parcels[i]->rcpts[k]->address), x->cfg.forwards_hour, 1));
        }
    }
    return OK;
}

/* A user who is over the limit uses up nothing of the total. */
static enum err count_mail(struct mx_mail *x, const Pb__QueueMail *mail, struct mx_charge charge)
{
    if (charge.name == NULL) {
        return count_targets(x, mail);
    }
    if (!rate_allows(x, x->total_us, x->cfg.recipients_hour)) {
        return ERR_THROTTLED;
    }
    TRY(rate_take(x, rate_of(x, charge.name), x->cfg.user_recipients_hour, sending_recipients(mail)));
    return rate_take(x, &x->total_us, x->cfg.recipients_hour, sending_recipients(mail));
}

static void note_refusal(struct mx_mail *x, const Pb__QueueMessage *m, enum err e)
{
    const uint64_t now_ms = clock_mono_ms(x->cluster->node->clock);
    metric_add(&metric_no_rule, e == ERR_STALE);
    metric_add(&metric_rate, e == ERR_THROTTLED);
    if ((e == ERR_STALE || e == ERR_THROTTLED) && now_ms >= x->next_log_ms) {
        x->next_log_ms = now_ms + LOG_PAUSE_MS;
        log_warn("mx.mail_refused", "a message from an MX frontend was not queued", LOG_STR("id", m->id),
                 LOG_STR("originator", m->originator),
                 LOG_STR("why", e == ERR_STALE ? "no forward or Sieve rule asks for the message"
                                               : "one of the limits.mx_* settings is exceeded"));
    }
}

/* --- requests --- */

static enum err mail_admit(struct mx_mail *x, const struct grant_mail *m, uint64_t deadline_ms)
{
    struct mx_charge charge;
    SCOPED_ARENA(arena, ARENA_BYTES);
    enum err e = mx_rules_check(x->cluster, m, deadline_ms, &arena, &charge);
    pool_lock(x->threads);
    if (e == OK && !charge.exempt) {
        e = count_mail(x, m->mail, charge);
    }
    note_refusal(x, m->mail->message, e);
    pool_unlock(x->threads);
    return e;
}

static enum err request_admit(struct mx_mail *x, const struct rpc_request *r)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    struct grant_context g = {.caller = RESTRICTED_MX, .arena = &arena};
    const uint64_t deadline_ms = r->deadline_ms - u64_minus(r->head.budget_ms, CHECK_MS_MAX);
    TRY(storage_method_grant(r->head.method, r->meta, &g));
    for (const struct grant_mail *m = g.mails; m != NULL; m = m->next) {
        TRY(mail_admit(x, m, deadline_ms));
    }
    return OK;
}

static void *waiting_take(void *owner)
{
    struct mx_mail *x = owner;
    if (x->n_waiting == 0) {
        return NULL;
    }
    x->n_waiting--;
    return x->waiting[x->first++ % WAITING_MAX];
}

/* The retry of a request that was carried out must get its first answer, or the message would come again. So a refusal
 * is given only after a look at the dedupe records. */
static void request_run(void *owner, void *memory, void *work)
{
    struct mx_mail *x = owner;
    struct rpc_request *r = work;
    (void)memory;
    r->refusal = request_admit(x, r);
    if (r->refusal == OK) {
        propose_request(x->proposer, r);
    } else {
        linear_submit(x->linear, r);
    }
}

static bool leads_shard_of(const struct mx_mail *x, const struct rpc_request *r)
{
    uint64_t term;
    return volume_leads(x->cluster->node->volume, r->head.shard, &term);
}

void mx_mail_take(struct mx_mail *x, struct rpc_request *r)
{
    if (!leads_shard_of(x, r)) {
        forward_or_refuse(x->cluster, r);
        return;
    }
    pool_lock(x->threads);
    const bool fits = x->n_waiting < WAITING_MAX;
    if (fits) {
        x->waiting[(x->first + x->n_waiting++) % WAITING_MAX] = r;
        pool_wake(x->threads);
    }
    pool_unlock(x->threads);
    if (!fits) {
        r->refusal = ERR_OVERLOAD;
        linear_submit(x->linear, r);
    }
}

/* A retry may be refused here: the notices that the DSN settles keep it from being written twice. */
enum err mx_mail_count_dsn(struct mx_mail *x, const struct rpc_request *r)
{
    ProtobufCMessage *message;
    if (!propose_settles_parcels(r) || !leads_shard_of(x, r)) {
        return OK;
    }
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(pb_unpack(&pb__op_send__descriptor, r->meta, &arena, &message));
    const Pb__OpSend *op = (const void *)message;
    if (op->n_mails == 0 || op->mails[0]->n_parcels == 0 || op->mails[0]->message == NULL ||
        (op->mails[0]->message->flags & QUEUE_FLAG_MX) == 0) {
        return OK;
    }
    pool_lock(x->threads);
    enum err e = rate_take(x, &x->dsns_us, x->cfg.recipients_hour, 1);
    note_refusal(x, op->mails[0]->message, e);
    pool_unlock(x->threads);
    return e;
}

/* --- life --- */

static enum err mx_mail_start(struct mx_mail *x)
{
    const struct pool_config threads = {
        .name = "pb-mx-mail", .threads = THREADS, .owner = x, .take = waiting_take, .run = request_run};
    metric_register(&metric_no_rule);
    metric_register(&metric_rate);
    x->rates = mem_sparse(RATES, sizeof(*x->rates));
    TRY_ALLOC(x->rates);
    return pool_open(&threads, &x->threads);
}

enum err mx_mail_open(const struct cluster *c, const struct mx_config *cfg, struct proposer *proposer,
                      struct linear *linear, struct mx_mail **out)
{
    struct mx_mail *x = mem_alloc(sizeof(*x));
    TRY_ALLOC(x);
    *x = (struct mx_mail){.cluster = c, .cfg = *cfg, .proposer = proposer, .linear = linear};
    enum err e = mx_mail_start(x);
    if (e != OK) {
        mx_mail_close(x);
        return e;
    }
    *out = x;
    return OK;
}

void mx_mail_close(struct mx_mail *x)
{
    if (x != NULL) {
        pool_close(x->threads);
        mem_sparse_free(x->rates);
        mem_free(x);
    }
}
