#include "deploy/admin/api/api_jobs.h"

#include <stdio.h>

#include "deploy/admin/api/api_queue.h"
#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/net/fiber.h"
#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/job.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define WAIT_MS 2000
#define POLL_MS_MAX 100
#define SLOT_WAIT_MS 3000
#define JOBS_MAX 256                    /* and as many again of clients that have no other */
#define CLIENT_JOBS_MAX 32              /* that have not ended */
#define SMALL_REQUEST_BYTES (64 * 1024) /* the next two limits refuse only larger ones */
#define REQUESTS_BYTES_MAX (128 * 1024 * 1024)
#define CLIENT_REQUESTS_BYTES_MAX (32 * 1024 * 1024)
#define KEPT_BYTES_MAX (64 * 1024 * 1024)
#define PROGRESS_BYTES_MAX 4096

METRIC_GAUGE(metric_jobs, "pillarbox_api_jobs", "Number of API jobs that have not finished.");

struct api_job {
    struct list node;
    struct api_jobs *all;
    struct api_work work;
    struct api_job_state state;
    uint64_t request; /* a hash of all that its verb is given */

    struct api_call *call; /* NULL: it has ended */
    struct api_answer answer;
    uint64_t ended_ms;
    uint32_t waiters;  /* requests, and the writer */
    bool named;        /* a client has got its id */
    bool placed;       /* the writer has tried to get it a slot */
    uint64_t write_ms; /* when its state is to be written to the directory; 0: not */
};

struct api_jobs {
    pthread_mutex_t lock;
    struct list jobs; /* the oldest first */
    struct api_queue *queue;
    struct backend *backend;
    struct job writer;
};

static struct api_job *job_of(struct list *node)
{
    return LIST_ENTRY(node, struct api_job, node);
}

static void job_free(struct api_job *j)
{
    list_remove(&j->node);
    api_answer_fini(&j->answer);
    mem_free(j);
}

/* --- with the lock held --- */

static uint64_t request_hash(const struct api_call *call)
{
    const struct verb_principal *who = call->caller.principal;
    const uint64_t parts[] = {who->role,
                              who->tenant_id,
                              api_client_of_principal(who).scope_key,
                              who->read_only,
                              who->suspended,
                              (uintptr_t)call->request.route,
                              hash_table_key(buf_slice(&call->bytes).p, call->bytes.len)};
    return hash_table_key(parts, sizeof(parts));
}

/* Forgets ended jobs that are old, or in the way of a new one. Returns how many jobs are left. */
static size_t jobs_trim(struct api_jobs *all)
{
    const uint64_t mono_ms = clock_mono_ms(clock_system());
    size_t n = 0;
    size_t bytes = 0;
    LIST_FOREACH (it, &all->jobs) {
        n++;
        bytes += job_of(it)->answer.body.len;
    }
    LIST_FOREACH_SAFE (it, &all->jobs) {
        struct api_job *j = job_of(it);
        if (j->call == NULL && j->waiters == 0 &&
            (n >= JOBS_MAX || bytes > KEPT_BYTES_MAX || mono_ms > j->ended_ms + API_JOB_KEEP_S * 1000)) {
            n--;
            bytes -= j->answer.body.len;
            job_free(j);
        }
    }
    return n;
}

static void job_work(struct api_work *w)
{
    struct api_job *j = LIST_ENTRY(w, struct api_job, work);
    struct api_jobs *all = j->all;
    SCOPED(api_call_drop) struct api_call *call = j->call;
    api_call_run(call);
    pthread_mutex_lock(&all->lock);
    j->answer = call->answer;
    api_answer_init(&call->answer);
    j->call = NULL;
    j->ended_ms = clock_mono_ms(clock_system());
    j->state.ended = true;
    if (j->state.has_slot) {
        j->write_ms = j->ended_ms;
        job_wake(&all->writer);
    }
    pthread_mutex_unlock(&all->lock);
    metric_add(&metric_jobs, -1);
}

static enum err job_begin(struct api_jobs *all, struct api_call **io_call, uint64_t request, struct api_job **out)
{
    const struct verb_principal *who = (*io_call)->caller.principal;
    struct api_job *j = mem_alloc(sizeof(*j));
    TRY_ALLOC(j);
    *j = (struct api_job){.all = all, .request = request, .call = *io_call};
    j->work =
        (struct api_work){.client = api_client_of_principal(who).key, .bytes = j->call->work_bytes, .run = job_work};
    api_job_state_init(&j->state, who);
    list_push_back(&all->jobs, &j->node);
    enum err e = api_queue_add(all->queue, &j->work);
    if (e != OK) {
        job_free(j);
        return e;
    }
    metric_add(&metric_jobs, 1);
    *io_call = NULL;
    *out = j;
    return OK;
}

/* A job keeps its request while it waits for its turn. */
static bool request_fits(const struct api_jobs *all, const struct api_call *call, uint64_t client)
{
    size_t bytes = call->bytes.len;
    size_t client_bytes = call->bytes.len;
    LIST_FOREACH (it, &all->jobs) {
        const struct api_job *j = job_of(it);
        const size_t n = j->call == NULL ? 0 : j->call->bytes.len;
        bytes += n;
        client_bytes += j->work.client == client ? n : 0;
    }
    return call->bytes.len <= SMALL_REQUEST_BYTES ||
           (bytes <= REQUESTS_BYTES_MAX && client_bytes <= CLIENT_REQUESTS_BYTES_MAX);
}

static enum err job_join(struct api_jobs *all, struct api_call **io_call, struct api_job **out)
{
    const uint64_t request = request_hash(*io_call);
    const uint64_t client = api_client_of_principal((*io_call)->caller.principal).key;
    size_t of_client = 0;
    LIST_FOREACH (it, &all->jobs) {
        struct api_job *j = job_of(it);
        if (j->call != NULL && j->request == request) {
            *out = j;
            return OK;
        }
        of_client += j->call != NULL && j->work.client == client;
    }
    if (of_client >= CLIENT_JOBS_MAX || !request_fits(all, *io_call, client) ||
        jobs_trim(all) >= (of_client == 0 ? 2 * JOBS_MAX : JOBS_MAX)) {
        return ERR_THROTTLED;
    }
    return job_begin(all, io_call, request, out);
}

/* A result that does not fit is left out. */
static enum err job_end_describe(const struct api_answer *end, size_t result_bytes_max, struct api_answer *out)
{
    TRY(buf_printf(&out->body, "{\"state\":\"%s\",\"status\":%u}", end->status < 400 ? "done" : "failed", end->status));
    if (end->body.len == 0 || end->body.len > result_bytes_max || strstr(end->type, "json") == NULL) {
        return OK;
    }
    return api_answer_add(out, end->status < 400 ? "result" : "problem", buf_slice(&end->body));
}

/* Without its id. */
static enum err job_describe(struct api_job *j, size_t result_bytes_max, struct api_answer *out)
{
    SCOPED_BUF(progress, PROGRESS_BYTES_MAX);
    if (j->call == NULL) {
        return job_end_describe(&j->answer, result_bytes_max, out);
    }
    TRY(buf_append_str(&out->body, "{\"state\":\"running\"}"));
    TRY(api_result_progress(&j->call->result, &progress));
    return api_answer_add(out, "progress", buf_slice(&progress));
}

static enum err job_answer(struct api_job *j, struct api_answer *out, char out_id[API_JOB_ID_BYTES])
{
    if (j->call != NULL) {
        j->named = true;
        out->status = 202;
        memcpy(out_id, j->state.id, API_JOB_ID_BYTES);
        TRY(job_describe(j, 0, out));
        return api_answer_add_text(out, "id", out_id);
    }
    out->status = j->answer.status;
    out->type = j->answer.type;
    out->queued = j->answer.queued;
    memcpy(out->tokens, j->answer.tokens, sizeof(out->tokens));
    memcpy(out->etag, j->answer.etag, sizeof(out->etag));
    return buf_append_slice(&out->body, buf_slice(&j->answer.body));
}

/* Gives the lock up while it sleeps: until the job has ended, or *flag is set, or the time is over. */
static void job_poll(struct api_job *j, const bool *flag, uint64_t ms)
{
    const uint64_t until_ms = clock_mono_ms(clock_system()) + ms;
    for (uint64_t pause_ms = 1; j->call != NULL && !*flag && clock_mono_ms(clock_system()) < until_ms; pause_ms *= 2) {
        pause_ms = u64_min(pause_ms, POLL_MS_MAX);
        pthread_mutex_unlock(&j->all->lock);
        fiber_sleep(pause_ms);
        pthread_mutex_lock(&j->all->lock);
    }
}

/* A job that gets no slot in time is known to this process only. */
static enum err job_await(struct api_jobs *all, struct api_call **io_call, struct api_answer *out,
                          char out_id[API_JOB_ID_BYTES])
{
    struct api_job *j;
    TRY(job_join(all, io_call, &j));
    j->waiters++;
    job_poll(j, &j->state.ended, WAIT_MS);
    if (j->call != NULL && !j->placed && !j->named) {
        j->write_ms = clock_mono_ms(clock_system());
        job_wake(&all->writer);
        job_poll(j, &j->placed, SLOT_WAIT_MS);
    }
    enum err e = job_answer(j, out, out_id);
    if (--j->waiters == 0 && !j->named && !j->state.has_slot) {
        job_free(j);
    }
    return e;
}

static enum err job_show(struct api_jobs *all, const struct verb *v, struct api_answer *out)
{
    LIST_FOREACH (it, &all->jobs) {
        struct api_job *j = job_of(it);
        if (strcmp(j->state.id, verb_text(v, "id")) == 0 && api_job_is_visible(j->state.rights, v)) {
            return job_describe(j, API_ANSWER_BYTES_MAX, out);
        }
    }
    return ERR_NOTFOUND;
}

/* Gives the lock up while it calls storage. An id that a client has got must not change. */
static void job_write(struct api_job *j)
{
    struct api_job_state state = j->state;
    SCOPED(api_answer_fini) struct api_answer shown = {0};
    api_answer_init(&shown);
    j->waiters++;
    enum err e = job_describe(j, API_JOB_DOCUMENT_BYTES_MAX, &shown);
    pthread_mutex_unlock(&j->all->lock);
    if (e == OK) {
        e = api_job_store_write(j->all->backend, &state, buf_slice(&shown.body));
    }
    pthread_mutex_lock(&j->all->lock);
    j->waiters--;
    j->placed = true;
    if (state.has_slot && !j->named) {
        memcpy(j->state.id, state.id, sizeof(state.id));
        j->state.has_slot = true;
    }
    j->write_ms = 0;
    if (j->state.has_slot && !(state.ended && e == OK)) {
        const bool has_just_ended = j->state.ended && !state.ended;
        j->write_ms = clock_mono_ms(clock_system()) + (uint64_t)!has_just_ended * API_JOB_BEAT_MS;
    }
}

/* --- the writer --- */

static void jobs_write(void *arg)
{
    struct api_jobs *all = arg;
    while (job_sleep(&all->writer, API_JOB_BEAT_MS / 10) == OK) {
        pthread_mutex_lock(&all->lock);
        LIST_FOREACH (it, &all->jobs) {
            struct api_job *j = job_of(it);
            if (j->write_ms != 0 && j->write_ms <= clock_mono_ms(clock_system())) {
                job_write(j);
            }
        }
        pthread_mutex_unlock(&all->lock);
    }
}

enum err api_jobs_open(uint32_t threads, struct backend *backend, struct api_jobs **out)
{
    struct api_jobs *all = mem_zalloc(sizeof(*all));
    TRY_ALLOC(all);
    (void)pthread_mutex_init(&all->lock, NULL);
    list_init(&all->jobs);
    all->backend = backend;
    metric_register(&metric_jobs);
    if (api_queue_open("pb-api-job", threads, &all->queue) != OK ||
        job_start(&all->writer, "pb-api-states", jobs_write, all) != OK) {
        api_jobs_close(all);
        return ERR_NOMEM;
    }
    *out = all;
    return OK;
}

void api_jobs_close(struct api_jobs *all)
{
    if (all == NULL) {
        return;
    }
    api_queue_close(all->queue);
    job_stop(&all->writer);
    LIST_FOREACH_SAFE (it, &all->jobs) {
        job_free(job_of(it));
    }
    (void)pthread_mutex_destroy(&all->lock);
    mem_free(all);
}

/* --- requests --- */

enum err api_jobs_run(struct api_jobs *all, struct api_call **io_call, struct api_answer *out,
                      char out_id[API_JOB_ID_BYTES])
{
    pthread_mutex_lock(&all->lock);
    enum err e = job_await(all, io_call, out, out_id);
    pthread_mutex_unlock(&all->lock);
    return e;
}

static enum err job_show_run(struct verb *v)
{
    struct api_jobs *all = api_call_of(v)->api->jobs;
    SCOPED(api_answer_fini) struct api_answer shown = {0};
    api_answer_init(&shown);
    pthread_mutex_lock(&all->lock);
    enum err e = job_show(all, v, &shown);
    pthread_mutex_unlock(&all->lock);
    if (e == ERR_NOTFOUND) {
        e = api_job_store_read(v, verb_text(v, "id"), &shown);
    }
    TRY(e);
    TRY(api_answer_add_text(&shown, "id", verb_text(v, "id")));
    return verb_write(v, buf_slice(&shown.body));
}

static const struct verb_param job_params[] = {
    {"id", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED, "ID of the job, as returned in the 202 response that started it."},
    {NULL},
};

const struct verb_def api_job_verb = {
    .name = "job show",
    .help = "show a job's progress, or its outcome if it has finished",
    .params = job_params,
    .missing = PHRASE("no_job", "there is no such job; repeat the request that started it"),
    .run = job_show_run,
    .route = "GET " API_JOBS_PATH "{id}",
    .role = ROLE_USER,
    .media_type = API_JSON_TYPE,
};
