#include "frontend/filter/rspamd_learn.h"

#include <pthread.h>

#include "frontend/backend/body_step.h"
#include "frontend/filter/filter_server.h"
#include "frontend/filter/learn_queue.h"
#include "frontend/filter/rspamd.h"
#include "frontend/http/http_client.h"
#include "frontend/http/http_url.h"
#include "frontend/net/fiber_job.h"
#include "proto/base/bom.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/file.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"

#define CONTROLLER_PORT 11334
#define PAUSE_MS 20 /* after each message */
#define RETRY_MS 1000
#define LOG_EVERY_MS 60000
#define STORAGE_MS 5000
#define PIECE_BYTES (128 * 1024)
#define PASSWORD_BYTES_MAX 8192 /* file_read needs room for a block more than the file has */
#define ANSWER_BYTES_MAX (64 * 1024)

#define LEARN_JOBS_COUNTER(result)                                                                                     \
    METRIC_COUNTER_L(learn_jobs_##result, "pillarbox_rspamd_lessons_total",                                            \
                     "Number of messages that users moved into or out of Junk for Rspamd to learn, by result.",        \
                     "result=\"" #result "\"")
LEARN_JOBS_COUNTER(spam);
LEARN_JOBS_COUNTER(ham);
LEARN_JOBS_COUNTER(skipped);
LEARN_JOBS_COUNTER(failed);
LEARN_JOBS_COUNTER(dropped);

struct rspamd_learn {
    struct rspamd_learn_config cfg;
    struct arena arena;
    struct filter_server controller;
    struct buf password;
    struct dns *dns;
    struct fiber_job job;

    pthread_mutex_t lock; /* of the queue */
    struct learn_queue learn_queue;

    /* These belong to the job. */
    struct dial *dial;
    uint64_t logged_ms;
};

/* --- one learn job --- */

/* The learn job's message, of which one piece is in memory. */
struct rspamd_learn_reading {
    struct backend *backend;
    struct account_ref account;
    struct learn_job learn_job;
    uint32_t bytes;
    struct backend_reply piece;
};

static void reading_fini(struct rspamd_learn_reading *r)
{
    backend_reply_fini(&r->piece);
}

static enum err piece_fetch(struct rspamd_learn_reading *r, uint32_t offset)
{
    Pb__ReadBody body = PB__READ_BODY__INIT;
    const Pb__ReadBodyResult *result;
    body.account = r->account.id.v;
    body.mailbox = r->learn_job.mailbox.v;
    body.uid = r->learn_job.uid;
    body.offset = offset;
    if (offset == 0) {
        body.length = PIECE_BYTES;
        body.end = UINT32_MAX;
    } else {
        body.length = body_step(offset, r->bytes - offset, PIECE_BYTES);
    }
    const struct backend_request request = {.shard = r->account.shard,
                                            .account = r->account.id,
                                            .call = rpc_body(&body, &result),
                                            .timeout_ms = STORAGE_MS};
    SCOPED_ARENA(arena, 4096);
    backend_reply_fini(&r->piece);
    TRY(backend_call(r->backend, &request, &arena, &r->piece));
    r->bytes = result->size;
    return OK;
}

/* The first piece is there already: it has brought the size. */
static enum err piece_read(void *user, uint64_t offset, struct slice *out)
{
    struct rspamd_learn_reading *r = user;
    if (offset > 0) {
        TRY(piece_fetch(r, (uint32_t)offset));
    }
    *out = r->piece.attach;
    return OK;
}

static enum err rspamd_learn_post_message(struct rspamd_learn *t, struct rspamd_learn_reading *r,
                                          struct http_response *response, struct buf *why)
{
    SCOPED_BUF(path, HTTP_URL_BYTES + sizeof("/learnspam"));
    SCOPED(buf_wipe) struct buf fields = {.limit_bytes = 2 * PASSWORD_BYTES_MAX};
    TRY(buf_printf(&path, "%s/learn%s", t->controller.path, r->learn_job.spam ? "spam" : "ham"));
    TRY(http_field_add(&fields, "Deliver-To", slice_str(r->account.name)));
    if (t->password.len > 0) {
        TRY(http_field_add(&fields, "Password", slice_trim(buf_slice(&t->password))));
    }
    const struct http_source source = {.bytes = r->bytes, .read = piece_read, .user = r};
    const struct http_client_request request = {.host_field = slice_str(t->controller.name),
                                                .path = buf_slice(&path),
                                                .fields = buf_slice(&fields),
                                                .source = &source,
                                                .content_type = "message/rfc822",
                                                .timeout_ms = t->cfg.timeout_ms};
    return http_exchange(t->dial, &request, response, why);
}

static void log_failure(struct rspamd_learn *t, const struct rspamd_learn_reading *r, enum err e, struct slice why)
{
    if (!fiber_job_stopping(&t->job) && loop_mono_ms(t->job.loop) >= t->logged_ms) {
        t->logged_ms = loop_mono_ms(t->job.loop) + LOG_EVERY_MS;
        log_warn("rspamd.learn", "cannot train Rspamd with a message", LOG_STR("server", t->controller.name),
                 LOG_STR("user", r->account.name), LOG_SLICE("why", why), LOG_ERR(e));
    }
}

/* Learn jobs wait for a controller that is away. */
static enum err controller_await(struct rspamd_learn *t, const struct rspamd_learn_reading *r)
{
    while (!fiber_job_stopping(&t->job)) {
        SCOPED_BUF(why, 1024);
        uint64_t until_ms = clock_mono_ms(clock_system()) + t->cfg.timeout_ms;
        enum err e = filter_server_connect(&t->controller, t->dns, until_ms, &t->dial, &why);
        if (e == OK && !fiber_job_stopping(&t->job)) {
            return OK;
        }
        log_failure(t, r, e, buf_slice(&why));
        TRY(fiber_job_sleep(&t->job, RETRY_MS));
    }
    return ERR_SHUTDOWN;
}

/* ERR_EXISTS: Rspamd knows the message already, or finds too few words in it. */
static enum err learn(struct rspamd_learn *t, struct rspamd_learn_reading *r, struct buf *why)
{
    SCOPED_BUF(body, ANSWER_BYTES_MAX);
    struct http_response response = {.body = &body};
    TRY(piece_fetch(r, 0));
    TRY(controller_await(t, r));
    TRY(rspamd_learn_post_message(t, r, &response, why));
    return rspamd_answer_learned(response.status, buf_slice(&body), why);
}

static void learn_job_run(struct rspamd_learn *t, struct rspamd_learn_reading *r)
{
    SCOPED_BUF(why, 1024);
    enum err e = learn(t, r, &why);
    dial_free(t->dial);
    t->dial = NULL;
    if (e == OK) {
        metric_inc(r->learn_job.spam ? &learn_jobs_spam : &learn_jobs_ham);
    } else if (e == ERR_EXISTS || e == ERR_EXPUNGED || e == ERR_NOTFOUND) {
        metric_inc(&learn_jobs_skipped);
    } else {
        metric_inc(&learn_jobs_failed);
        log_failure(t, r, e, buf_slice(&why));
    }
}

/* --- the thread --- */

static bool learn_job_next(struct rspamd_learn *t, struct rspamd_learn_reading *r)
{
    (void)pthread_mutex_lock(&t->lock);
    bool found = learn_queue_take(&t->learn_queue, &r->account, &r->learn_job);
    (void)pthread_mutex_unlock(&t->lock);
    return found;
}

static enum err queue_drain(struct rspamd_learn *t)
{
    SCOPED(reading_fini) struct rspamd_learn_reading r = {.backend = t->cfg.backend};
    TRY(fiber_job_await(&t->job));
    while (learn_job_next(t, &r)) {
        learn_job_run(t, &r);
        TRY(fiber_job_sleep(&t->job, PAUSE_MS));
    }
    return OK;
}

static void rspamd_learn_run(void *arg)
{
    while (queue_drain(arg) == OK) {
    }
}

static void on_cancel(void *arg)
{
    struct rspamd_learn *t = arg;
    if (t->dial != NULL) {
        dial_cancel(t->dial);
    }
}

void rspamd_learn_add(void *rspamd_learn, const struct account_ref *account, struct mailbox_id mailbox,
                      const struct uidset *uids, bool spam)
{
    struct rspamd_learn *t = rspamd_learn;
    (void)pthread_mutex_lock(&t->lock);
    metric_add(&learn_jobs_dropped, learn_queue_add(&t->learn_queue, account, mailbox, uids, spam));
    (void)pthread_mutex_unlock(&t->lock);
    fiber_job_wake(&t->job);
}

/* --- life --- */

static enum err url_parse(const char *url, struct arena *arena, struct filter_server *out, struct buf *why)
{
    enum err e = filter_server_parse_url(slice_str(url), CONTROLLER_PORT, arena, out);
    if (e != OK) { /* not quoted: it may have a password */
        return EXPLAIN(why, e, "rspamd.controller_url must have the form http://HOST:PORT");
    }
    return OK;
}

enum err rspamd_learn_url_check(const char *url, struct buf *why)
{
    struct filter_server controller;
    SCOPED_ARENA(arena, 16 * HTTP_URL_BYTES);
    return url[0] == '\0' ? OK : url_parse(url, &arena, &controller, why);
}

static enum err password_read(struct rspamd_learn *t, struct buf *why)
{
    enum err e = t->cfg.password_file[0] == '\0' ? OK : file_read(t->cfg.password_file, &t->password, why);
    if (e != OK) {
        return EXPLAIN(why, e, " (rspamd.password_file)");
    }
    bom_drop(&t->password);
    return OK;
}

static enum err rspamd_learn_start(struct rspamd_learn *t, struct buf *why)
{
    struct metric *const counters[] = {&learn_jobs_spam, &learn_jobs_ham, &learn_jobs_skipped, &learn_jobs_failed,
                                       &learn_jobs_dropped};
    TRY(url_parse(t->cfg.url, &t->arena, &t->controller, why));
    TRY(password_read(t, why));
    TRY(filter_server_dns_open(&t->dns, why));
    for (size_t i = 0; i < sizeof(counters) / sizeof(counters[0]); i++) {
        metric_register(counters[i]);
    }
    return fiber_job_start(&t->job, "pb-rspamd-learn", rspamd_learn_run, t);
}

enum err rspamd_learn_open(const struct rspamd_learn_config *cfg, struct rspamd_learn **out, struct buf *why)
{
    *out = NULL;
    if (cfg->url[0] == '\0') {
        return OK;
    }
    struct rspamd_learn *t = mem_alloc(sizeof(*t));
    TRY_ALLOC(t);
    *t = (struct rspamd_learn){.cfg = *cfg, .job.on_cancel = on_cancel, .lock = PTHREAD_MUTEX_INITIALIZER};
    arena_init(&t->arena, 16 * HTTP_URL_BYTES);
    buf_init(&t->password, PASSWORD_BYTES_MAX);
    learn_queue_init(&t->learn_queue);
    enum err e = rspamd_learn_start(t, why);
    if (e != OK) {
        rspamd_learn_close(t);
        return e;
    }
    *out = t;
    return OK;
}

void rspamd_learn_close(struct rspamd_learn *t)
{
    if (t == NULL) {
        return;
    }
    fiber_job_cancel(&t->job);
    if (t->dns != NULL) {
        dns_stop(t->dns);
    }
    fiber_job_stop(&t->job);
    dns_close(t->dns);
    learn_queue_fini(&t->learn_queue);
    buf_wipe(&t->password);
    arena_fini(&t->arena);
    mem_free(t);
}
