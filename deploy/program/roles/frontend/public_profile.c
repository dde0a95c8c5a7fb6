#include "deploy/program/roles/frontend/public_profile.h"

#include "frontend/backend/settings.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

#define WAIT_MS 200
#define RETRY_MS 10000
#define WHY_BYTES_MAX 1024
#define ARENA_BYTES (64 * 1024)

enum err public_profile_check(const struct config *c, struct buf *why)
{
    const Pb__PublicProfile p = public_profile_of(c);
    return zone_public_check_whole(&p, why);
}

static enum err profile_write(struct public_profile *p)
{
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    setting.kind = PB__SETTING_KIND__SETTING_PUBLIC;
    setting.name = PUBLIC_BY_FRONTENDS;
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
        log_warn("public.not_written",
                 "cannot store the public.* settings in the cluster's directory shard yet; retrying", LOG_ERR(e));
        TRY(job_sleep(&p->job, RETRY_MS));
    }
    log_info("public.written", "the public.* settings are stored in the cluster's directory shard",
             LOG_STR("hostname", p->value.hostname));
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

/* For ctl and the API, whose configuration may be another. */
static enum err listeners_note(struct public_profile *p, const struct config *c)
{
    const struct zone_ports ports = public_listener_ports(c, false);
    SCOPED_BUF(text, sizeof(p->listeners) - 1);
    TRY(zone_ports_write(&ports, &text));
    if (text.len > 0) {
        memcpy(p->listeners, buf_slice(&text).p, text.len);
    }
    p->value.listeners = p->listeners;
    return OK;
}

static bool profile_is_unset(const Pb__PublicProfile *p)
{
    return p->hostname[0] == '\0' && p->ports[0] == '\0' && p->spf[0] == '\0' && p->mx[0] == '\0' &&
           p->https[0] == '\0' && p->mta_sts[0] == '\0';
}

enum err public_profile_start(struct public_profile *p, const struct config *c, struct backend *backend)
{
    p->backend = backend;
    p->value = public_profile_of(c);
    if (profile_is_unset(&p->value)) {
        return OK;
    }
    if (public_has_web_listener(c)) {
        TRY(listeners_note(p, c));
    }
    if (c->public_hostname[0] == '\0' && is_full_host_name(c->hostname)) {
        p->value.hostname = (char *)(uintptr_t)c->hostname;
    }
    return job_start(&p->job, "pb-public", profile_run, p);
}

void public_profile_stop(struct public_profile *p)
{
    job_stop(&p->job);
}

/* *io stays if there is none. */
static enum err profile_read(struct backend *backend, const char *name, struct arena *arena,
                             const Pb__PublicProfile **io)
{
    const Pb__Setting *setting = NULL;
    if (backend_has(backend, FEATURE_PUBLIC)) {
        TRY(settings_get(backend, PB__SETTING_KIND__SETTING_PUBLIC, name, arena, &setting));
    }
    if (setting != NULL) {
        *io = setting->public_profile;
    }
    return OK;
}

enum err public_profile_settings(const struct config *c, struct backend *backend, struct arena *arena,
                                 struct autoconfig_settings *out)
{
    struct public_values values;
    const Pb__PublicProfile *frontends = NULL;
    const Pb__PublicProfile *operators = NULL;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (!backend_ready(backend)) { /* the cluster's level may be unknown, and senders would keep a wrong policy */
        return ERR_UNAVAILABLE;
    }
    TRY(profile_read(backend, PUBLIC_BY_FRONTENDS, arena, &frontends));
    TRY(profile_read(backend, PUBLIC_BY_OPERATOR, arena, &operators));
    TRY(public_values_merge(c, frontends, operators, &values, &why));
    return public_settings(&values, c, arena, out, &why);
}
