#include "deploy/admin/api/api_passwords.h"

#include <semaphore.h>

#include "frontend/auth/auth.h"
#include "frontend/backend/backend_node.h"
#include "frontend/backend/gateway.h"
#include "frontend/external/external.h"
#include "frontend/net/fiber.h"
#include "frontend/net/fiber_job.h"
#include "frontend/source/source.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/tls/tls_pem.h"

struct api_passwords {
    struct backend *backend;
    struct external *external;
    struct sources *sources;
    struct auth *auth;
    struct fiber_job job;
};

struct password_check {
    struct loop_task task; /* first */
    struct auth *auth;
    struct auth_request request;
    struct account_ref *account;
    enum err result;
    struct err_origin origin;
    sem_t done;
};

static void passwords_idle(void *job)
{
    while (fiber_job_await(job) == OK) {
    }
}

/* No login is remembered: each costs a hash, so the time of a refusal tells nothing. */
static enum err passwords_start(struct api_passwords *p, const struct config *c, struct buf *why)
{
    const struct external_config external = {.backend = p->backend, .authorities = TLS_SYSTEM_AUTHORITIES};
    const struct sources_config sources = {.authorities = TLS_SYSTEM_AUTHORITIES,
                                           .logins_max = (uint32_t)c->api_threads};
    TRY(external_open(&external, &p->external));
    TRY(sources_open(&sources, &p->sources));
    const struct auth_config auth = {.backend = p->backend,
                                     .sources = p->sources,
                                     .external = p->external,
                                     .threads = (uint32_t)c->auth_threads,
                                     .failures_per_minute_ip = (uint32_t)c->auth_failures_ip,
                                     .failures_per_minute_user = (uint32_t)c->auth_failures_user,
                                     .network_factor = (uint32_t)c->abuse_network_factor,
                                     .trusted_networks = c->auth_trusted_networks,
                                     .default_domain = c->auth_default_domain};
    TRY(auth_open(&auth, &p->auth, why));
    return fiber_job_start(&p->job, "pb-sign-in", passwords_idle, &p->job);
}

enum err api_passwords_open(const struct config *c, struct backend *backend, struct api_passwords **out,
                            struct buf *why)
{
    struct api_passwords *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    p->backend = backend;
    enum err e = passwords_start(p, c, why);
    if (e != OK) {
        api_passwords_close(p);
        return e;
    }
    *out = p;
    return OK;
}

void api_passwords_close(struct api_passwords *p)
{
    if (p == NULL) {
        return;
    }
    if (p->auth != NULL) {
        fiber_job_stop(&p->job);
        auth_close(p->auth);
    }
    sources_close(p->sources);
    external_close(p->external);
    mem_free(p);
}

static void password_check_run(void *arg)
{
    struct password_check *c = arg;
    c->result = auth_login(c->auth, NULL, &c->request, c->account);
    c->origin = err_origin_of(c->result);
    sem_post(&c->done);
}

static void password_check_begin(struct loop *loop, struct loop_task *task)
{
    struct password_check *c = (struct password_check *)(void *)task;
    if (fiber_spawn(loop, password_check_run, c) != OK) {
        c->result = ERR_OVERLOAD;
        sem_post(&c->done);
    }
}

/* The counts of wrong passwords are spread over the cluster's first shards. */
static enum err shards_learn(struct api_passwords *p, struct verb *v)
{
    const Pb__ReadMapResult *map;
    if (backend_first_shards(p->backend) == 0) {
        TRY(verb_map(v, &map));
        backend_gateway_learn(p->backend, map);
    }
    return OK;
}

enum err api_passwords_check(struct api_passwords *p, struct verb *v, const char *user, struct slice password,
                             const char *client, struct account_ref *out)
{
    struct password_check c = {.task.fn = password_check_begin,
                               .auth = p->auth,
                               .request = {.protocol = LOGIN_CONSOLE,
                                           .user = slice_str(user),
                                           .password = password,
                                           .origin = slice_str(client)},
                               .account = out};
    TRY(shards_learn(p, v));
    sem_init(&c.done, 0, 0);
    loop_post(p->job.loop, &c.task);
    while (sem_wait(&c.done) != 0) { /* a signal */
    }
    sem_destroy(&c.done);
    if (c.result == ERR_AUTH || c.result == ERR_THROTTLED) {
        log_info("api.login_failed", "login refused", LOG_STR("user", out->name), LOG_STR("ip", client),
                 LOG_ERR(c.result));
    }
    return err_adopt(c.result, c.origin);
}

void api_passwords_record(struct api_passwords *p, const struct account_ref *account)
{
    auth_login_record(p->auth, account);
}
