#include "frontend/backend/settings.h"

#include "frontend/backend/backend_internal.h"
#include "frontend/backend/reply_cache.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/settings/setting_kind.h"
#include "proto/message/mail_address.h"

#define KEY_BYTES_MAX 512
#define BRAND_CALL_MS 500
#define WRITE_ARENA_BYTES (1024 * 1024)

/* The kind and the name in lower case. Empty: no setting has such a name. */
static struct slice cache_key(Pb__SettingKind kind, const char *name, uint8_t scratch[KEY_BYTES_MAX])
{
    size_t n = strlen(name);
    if (n == 0 || n >= KEY_BYTES_MAX) {
        return slice_make(scratch, 0);
    }
    scratch[0] = (uint8_t)kind;
    for (size_t i = 0; i < n; i++) {
        scratch[1 + i] = ascii_lower((uint8_t)name[i]);
    }
    return slice_make(scratch, 1 + n);
}

static const Pb__Setting *only_setting(const Pb__ReadSettingsResult *r)
{
    if (r->n_settings == 0) {
        return NULL;
    }
    return r->settings[0];
}

static enum err settings_query(struct backend *b, const Pb__ReadSettings *req, bool briefly, struct arena *arena,
                               const Pb__Setting **out)
{
    uint8_t scratch[KEY_BYTES_MAX];
    const Pb__ReadSettingsResult *result = NULL;
    struct backend_request call = {.call = rpc_settings(req, &result)};
    SCOPED_REPLY(reply);
    uint64_t as_of_ms = clock_mono_ms(clock_system());
    if (briefly) {
        TRY(directory_try(b, &call, arena, &reply, &as_of_ms));
    } else if (setting_kind_has(req->kind, SETTING_NEEDS_LEADER)) {
        TRY(backend_call_as(b, &call, NULL, arena, &reply));
    } else {
        TRY(directory_read(b, &call, arena, &reply, &as_of_ms));
    }
    reply_cache_put(b->settings, cache_key(req->kind, req->name, scratch), reply.raw.meta,
                    (uint32_t)u64_minus(as_of_ms + SETTINGS_KEEP_MS, clock_mono_ms(clock_system())));
    *out = only_setting(result);
    return OK;
}

static enum err settings_find(struct backend *b, Pb__SettingKind kind, const char *name, uint64_t account, bool or_last,
                              struct arena *arena, const Pb__Setting **out)
{
    uint8_t scratch[KEY_BYTES_MAX];
    struct slice key = cache_key(kind, name, scratch);
    struct slice hit;
    if (key.n == 0 || !backend_has(b, FEATURE_QUEUE)) {
        *out = NULL;
        return OK;
    }
    if (!reply_cache_get(b->settings, key, arena, &hit)) {
        Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
        req.kind = kind;
        req.name = (char *)(uintptr_t)name;
        req.account = account;
        enum err e = settings_query(b, &req, or_last, arena, out);
        if (!or_last || e != ERR_UNAVAILABLE || !reply_cache_get_last(b->settings, key, arena, &hit)) {
            return e;
        }
    }
    ProtobufCAllocator alloc = backend_allocator(arena);
    const Pb__ReadSettingsResult *r = pb__read_settings_result__unpack(&alloc, hit.n, hit.p);
    if (r == NULL) {
        return ERR_LIMIT;
    }
    *out = only_setting(r);
    return OK;
}

enum err settings_get(struct backend *b, Pb__SettingKind kind, const char *name, struct arena *arena,
                      const Pb__Setting **out)
{
    return settings_find(b, kind, name, 0, false, arena, out);
}

enum err settings_get_of_user(struct backend *b, Pb__SettingKind kind, const char *name, struct account_id account,
                              struct arena *arena, const Pb__Setting **out)
{
    return settings_find(b, kind, name, account.v, false, arena, out);
}

/* A verb has a gateway, and reports what the directory says now. */
enum err settings_get_or_last(struct backend *b, Pb__SettingKind kind, const char *name, struct arena *arena,
                              const Pb__Setting **out)
{
    return settings_find(b, kind, name, 0, b->nodes != NULL, arena, out);
}

/* A failure is cached like an answer, so that the next notices do not wait too. */
static struct slice brand_query(struct backend *b, char *name, struct slice key, struct arena *arena)
{
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    struct backend_request call = {.call = rpc_settings(&req, NULL), .timeout_ms = BRAND_CALL_MS};
    struct slice packed = slice_str("");
    SCOPED_REPLY(reply);
    req.kind = PB__SETTING_KIND__SETTING_BRAND;
    req.name = name;
    const bool answered = !directory_is_down(b) && backend_call_as(b, &call, NULL, arena, &reply) == OK;
    if (answered) {
        reply_cache_put(b->settings, key, reply.raw.meta, SETTINGS_KEEP_MS);
    }
    (void)reply_cache_get_last(b->settings, key, arena, &packed);
    if (!answered) {
        reply_cache_put(b->settings, key, packed, SETTINGS_KEEP_MS);
    }
    return packed;
}

const Pb__Brand *settings_brand(struct backend *b, const char *name, struct arena *arena)
{
    uint8_t scratch[KEY_BYTES_MAX];
    struct slice packed;
    char *of_domain = arena_printf(arena, "@%s", mail_address_domain(name));
    if (of_domain == NULL || strlen(of_domain) >= KEY_BYTES_MAX || !backend_has(b, FEATURE_BRANDS)) {
        return NULL;
    }
    const struct slice key = cache_key(PB__SETTING_KIND__SETTING_BRAND, of_domain, scratch);
    if (!reply_cache_get(b->settings, key, arena, &packed)) {
        packed = brand_query(b, of_domain, key, arena);
    }
    ProtobufCAllocator alloc = backend_allocator(arena);
    const Pb__ReadSettingsResult *r = pb__read_settings_result__unpack(&alloc, packed.n, packed.p);
    return r != NULL && r->n_settings > 0 ? r->settings[0]->brand : NULL;
}

enum err settings_set(struct backend *b, const Pb__OpSettingSet *op)
{
    uint8_t scratch[KEY_BYTES_MAX];
    struct backend_request call = {.call = rpc_setting_set(op)};
    SCOPED_ARENA(arena, WRITE_ARENA_BYTES);
    SCOPED_REPLY(reply);
    enum err e = backend_call_as(b, &call, NULL, &arena, &reply);
    directory_written(b);
    reply_cache_forget(b->settings, cache_key(op->setting->kind, op->setting->name, scratch));
    return e;
}
