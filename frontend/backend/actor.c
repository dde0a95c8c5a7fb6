/* Gives a call its actor. Whether the rights of `anyone` count is a setting of the directory, which the owner's shard
 * cannot read. So is an unfinished rename of the guest's domain. Both are looked up here, in the cache of settings, for
 * each call of a guest. */
#include "frontend/backend/backend_internal.h"
#include "frontend/backend/settings.h"
#include "frontend/backend/shares.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define SETTINGS_ARENA_BYTES (64 * 1024)

/* Without a last answer it waits as long as any call. */
static enum err setting_await(struct backend *b, Pb__SettingKind kind, const char *name, struct arena *arena,
                              const Pb__Setting **out)
{
    enum err e = settings_get_or_last(b, kind, name, arena, out);
    if (e != ERR_UNAVAILABLE) {
        return e;
    }
    return settings_get(b, kind, name, arena, out);
}

enum err shares_anyone_limit(struct backend *b, const char *domain, struct arena *arena, uint32_t *out)
{
    const Pb__Setting *setting;
    TRY(setting_await(b, PB__SETTING_KIND__SETTING_SHARING, domain, arena, &setting));
    if (setting == NULL) {
        TRY(setting_await(b, PB__SETTING_KIND__SETTING_SHARING, "*", arena, &setting));
    }
    *out = SHARE_ANYONE_DEFAULT;
    if (setting != NULL && setting->sharing != NULL) {
        *out = u32_min(setting->sharing->anyone_max, SHARE_ANYONE_MAX);
    }
    return OK;
}

enum err backend_actor(struct backend *b, const struct account_ref *guest, struct arena *arena, Pb__Actor *out)
{
    uint32_t limit;
    const Pb__Setting *rename = NULL;
    const char *domain = mail_address_domain(guest->name);
    TRY(shares_anyone_limit(b, domain, arena, &limit));
    if (backend_has(b, FEATURE_DOMAIN_RENAME)) {
        TRY(setting_await(b, PB__SETTING_KIND__SETTING_DOMAIN_RENAME, domain, arena, &rename));
    }
    pb__actor__init(out);
    if (rename != NULL) {
        out->domain_rename = rename->domain_rename;
    }
    out->account = guest->id.v;
    out->domain = (char *)(uintptr_t)domain;
    out->anyone = limit > 0;
    return OK;
}

enum err backend_call(struct backend *b, const struct backend_request *req, struct arena *arena,
                      struct backend_reply *out)
{
    Pb__Actor actor;
    if (req->actor == NULL) {
        return backend_call_as(b, req, NULL, arena, out);
    }
    SCOPED_ARENA(scratch, SETTINGS_ARENA_BYTES);
    memset(out, 0, sizeof(*out));
    TRY(backend_actor(b, req->actor, &scratch, &actor));
    return backend_call_as(b, req, &actor, arena, out);
}
