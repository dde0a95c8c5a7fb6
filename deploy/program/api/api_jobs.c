#include "deploy/program/api/api_jobs.h"

#include <stdio.h>

#include "deploy/program/api/api_queue.h"
#include "deploy/program/verbs/access.h"
#include "deploy/program/verbs/verb.h"
#include "frontend/net/fiber.h"
#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define WAIT_MS 2000
#define POLL_MS_MAX 100
#define KEEP_MS (3600 * 1000)
#define JOBS_MAX 256
#define CLIENT_JOBS_MAX 32 /* that have not ended */
#define KEPT_BYTES_MAX (64 * 1024 * 1024)
#define PROGRESS_BYTES_MAX 4096

METRIC_GAUGE(metric_jobs, "pillarbox_api_jobs", "Jobs of the API that have not ended");

struct api_job {
    struct list node;
    struct api_jobs *all;
    struct api_work work;
    char id[API_JOB_ID_BYTES];
    uint64_t rights;  /* a hash of its caller's role and scope */
    uint64_t request; /* a hash of all that its verb is given */

    struct api_call *call; /* NULL: it has ended */
    struct api_answer answer;
    uint64_t ended_ms;
    uint32_t waiters;
    bool named; /* a client has got its id */
};

struct api_jobs {
    pthread_mutex_t lock;
    struct list jobs; /* the oldest first */
    struct api_queue *queue;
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

enum err api_jobs_open(uint32_t threads, struct api_jobs **out)
{
    struct api_jobs *all = mem_zalloc(sizeof(*all));
    if (all == NULL || api_queue_open("pb-api-job", threads, &all->queue) != OK) {
        mem_free(all);
        return ERR_NOMEM;
    }
    (void)pthread_mutex_init(&all->lock, NULL);
    list_init(&all->jobs);
    metric_register(&metric_jobs);
    *out = all;
    return OK;
}

void api_jobs_close(struct api_jobs *all)
{
    if (all == NULL) {
        return;
    }
    api_queue_close(all->queue);
    LIST_FOREACH_SAFE (it, &all->jobs) {
        job_free(job_of(it));
    }
    (void)pthread_mutex_destroy(&all->lock);
    mem_free(all);
}

/* --- with the lock held --- */

static uint64_t rights_hash(const struct verb_principal *who)
{
    const uint64_t parts[] = {who->role, who->tenant_id, api_client_of_principal(who).scope_key};
    return hash_table_key(parts, sizeof(parts));
}

static uint64_t request_hash(const struct api_call *call)
{
    const struct verb_principal *who = call->caller.principal;
    const uint64_t parts[] = {rights_hash(who), who->read_only, who->suspended, (uintptr_t)call->request.route,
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
            (n >= JOBS_MAX || bytes > KEPT_BYTES_MAX || mono_ms > j->ended_ms + KEEP_MS)) {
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
    pthread_mutex_unlock(&all->lock);
    metric_add(&metric_jobs, -1);
}

static enum err job_begin(struct api_jobs *all, struct api_call **io_call, uint64_t request, struct api_job **out)
{
    const struct verb_principal *who = (*io_call)->caller.principal;
    const struct u128 id = rng_u128(rng_system());
    struct api_job *j = mem_alloc(sizeof(*j));
    if (j == NULL) {
        return ERR_NOMEM;
    }
    *j = (struct api_job){.all = all, .rights = rights_hash(who), .request = request, .call = *io_call};
    j->work = (struct api_work){.client = api_client_of_principal(who).key, .run = job_work};
    hex_encode(slice_make(&id, sizeof(id)), j->id);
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
    if (of_client >= CLIENT_JOBS_MAX || jobs_trim(all) >= JOBS_MAX) {
        return ERR_THROTTLED;
    }
    return job_begin(all, io_call, request, out);
}

static enum err job_end_describe(const struct api_answer *end, struct api_answer *out)
{
    char status[16];
    snprintf(status, sizeof(status), "%u", end->status);
    TRY(api_answer_add_text(out, "state", end->status < 400 ? "done" : "failed"));
    TRY(api_answer_add(out, "status", slice_str(status)));
    if (end->body.len == 0 || strstr(end->type, "json") == NULL) {
        return OK;
    }
    return api_answer_add(out, end->status < 400 ? "result" : "problem", buf_slice(&end->body));
}

static enum err job_describe(struct api_job *j, struct api_answer *out)
{
    SCOPED_BUF(progress, PROGRESS_BYTES_MAX);
    TRY(buf_printf(&out->body, "{\"id\":\"%s\"}", j->id));
    if (j->call == NULL) {
        return job_end_describe(&j->answer, out);
    }
    TRY(api_answer_add_text(out, "state", "running"));
    TRY(api_result_progress(&j->call->result, &progress));
    return api_answer_add(out, "progress", buf_slice(&progress));
}

static enum err job_answer(struct api_job *j, struct api_answer *out, char out_id[API_JOB_ID_BYTES])
{
    if (j->call != NULL) {
        j->named = true;
        out->status = 202;
        memcpy(out_id, j->id, sizeof(j->id));
        return job_describe(j, out);
    }
    out->status = j->answer.status;
    out->type = j->answer.type;
    memcpy(out->etag, j->answer.etag, sizeof(out->etag));
    return buf_append_slice(&out->body, buf_slice(&j->answer.body));
}

/* Gives the lock up while it sleeps. */
static enum err job_await(struct api_jobs *all, struct api_call **io_call, struct api_answer *out,
                          char out_id[API_JOB_ID_BYTES])
{
    const uint64_t until_ms = clock_mono_ms(clock_system()) + WAIT_MS;
    struct api_job *j;
    TRY(job_join(all, io_call, &j));
    j->waiters++;
    for (uint64_t pause_ms = 1; j->call != NULL && clock_mono_ms(clock_system()) < until_ms; pause_ms *= 2) {
        pause_ms = u64_min(pause_ms, POLL_MS_MAX);
        pthread_mutex_unlock(&all->lock);
        fiber_sleep(pause_ms);
        pthread_mutex_lock(&all->lock);
    }
    enum err e = job_answer(j, out, out_id);
    if (--j->waiters == 0 && !j->named) {
        job_free(j);
    }
    return e;
}

static enum err job_show(struct api_jobs *all, const struct verb *v, struct api_answer *out)
{
    LIST_FOREACH (it, &all->jobs) {
        struct api_job *j = job_of(it);
        if (strcmp(j->id, verb_text(v, "id")) == 0 &&
            (j->rights == rights_hash(verb_principal(v)) || verb_has_role(v, ROLE_OPERATOR))) {
            return job_describe(j, out);
        }
    }
    return ERR_NOTFOUND;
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
    TRY(e);
    return verb_write(v, buf_slice(&shown.body));
}

static const struct verb_param job_params[] = {
    {"id", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED, "as the answer 202 has it"},
    {NULL},
};

const struct verb_def api_job_verb = {
    .name = "job show",
    .help = "show a job's progress, or how it has ended",
    .params = job_params,
    .missing = "this process knows no such job; repeat the request that began it",
    .run = job_show_run,
    .route = "GET " API_JOBS_PATH "{id}",
    .role = ROLE_USER,
    .media_type = API_JSON_TYPE,
};
