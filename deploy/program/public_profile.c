#include "deploy/program/public_profile.h"

#include "deploy/program/zone/zone_public.h"
#include "frontend/backend/settings.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

#define WAIT_MS 200
#define RETRY_MS 10000
#define ARENA_BYTES (64 * 1024)

static char *field(const char *text)
{
    return (char *)(uintptr_t)text;
}

Pb__PublicProfile public_profile_of(const struct config *c)
{
    Pb__PublicProfile p = PB__PUBLIC_PROFILE__INIT;
    p.hostname = field(c->public_hostname);
    p.ports = field(c->public_ports);
    p.spf = field(c->public_spf);
    p.smarthosts = field(c->relay_smarthost);
    return p;
}

enum err public_profile_check(const struct config *c, struct buf *why)
{
    const Pb__PublicProfile p = public_profile_of(c);
    return zone_public_check(&p, why);
}

static enum err profile_write(struct public_profile *p)
{
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    setting.kind = PB__SETTING_KIND__SETTING_PUBLIC;
    setting.name = field(PUBLIC_BY_FRONTENDS);
    setting.public_profile = &p->value;
    op.setting = &setting;
    return settings_set(p->backend, &op);
}

/* Once, so that the frontend that has started last decides: in a rolling update that one has the new keys. */
static enum err profile_publish(struct public_profile *p)
{
    while (!backend_ready(p->backend) || !backend_has(p->backend, FEATURE_PUBLIC)) {
        TRY(job_sleep(&p->job, WAIT_MS));
    }
    for (enum err e = profile_write(p); e != OK; e = profile_write(p)) {
        log_warn("public.not_written", "the keys public.* are not in the directory yet", LOG_ERR(e));
        TRY(job_sleep(&p->job, RETRY_MS));
    }
    log_info("public.written", "the keys public.* are in the directory", LOG_STR("hostname", p->value.hostname));
    return OK;
}

static void profile_run(void *arg)
{
    enum err e = profile_publish(arg);
    (void)e; /* only a stop ends it early */
}

static bool is_full_host_name(const char *text)
{
    const char *host;
    SCOPED_ARENA(arena, ARENA_BYTES);
    return zone_host_parse(text, &arena, &host) == OK;
}

enum err public_profile_start(struct public_profile *p, const struct config *c, struct backend *backend)
{
    if (c->public_hostname[0] == '\0' && c->public_ports[0] == '\0' && c->public_spf[0] == '\0') {
        return OK;
    }
    p->backend = backend;
    p->value = public_profile_of(c);
    if (c->public_hostname[0] == '\0' && is_full_host_name(c->hostname)) {
        p->value.hostname = field(c->hostname);
    }
    return job_start(&p->job, "pb-public", profile_run, p);
}

void public_profile_stop(struct public_profile *p)
{
    job_stop(&p->job);
}
