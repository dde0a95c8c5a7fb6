/* The has-scripts flag, which the directory keeps for each user who has had a script. Deliveries look for scripts only
 * if RESOLVE shows the flag, so it is written before any script is. Frontends may go on using an answer from before the
 * flag for BACKEND_RESOLVED_MS, which the first activation waits out. */
#include "frontend/backend/backend_caches.h"
#include "frontend/backend/settings.h"
#include "frontend/sieve_host/script_store_internal.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

/* The flag's time is taken before its write, which may take this long. */
#define FLAG_WRITE_MS 1000
/* Each of two machines knows the cluster's time within a second. */
#define CLOCKS_APART_MS 2000

/* Goes past the cache of settings, which may have the flag of a removed user of this name. ERR_NOTFOUND. */
static enum err user_flag_read(struct backend *b, const struct account_ref *a, Pb__HasScripts *out)
{
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    const Pb__ReadSettingsResult *r = NULL;
    struct backend_request call = {.call = rpc_settings(&req, &r)};
    SCOPED_ARENA(arena, SCRIPT_CALL_ARENA_BYTES);
    SCOPED_REPLY(reply);
    req.kind = PB__SETTING_KIND__SETTING_HAS_SCRIPTS;
    req.name = (char *)(uintptr_t)a->name;
    TRY(backend_call(b, &call, &arena, &reply));
    if (r->n_settings == 0 || r->settings[0]->has_scripts == NULL) {
        return ERR_NOTFOUND;
    }
    pb__has_scripts__init(out);
    out->set_ms = r->settings[0]->has_scripts->set_ms;
    out->known = r->settings[0]->has_scripts->known;
    return OK;
}

static enum err user_flag_write(struct backend *b, const struct account_ref *a, Pb__HasScripts flag)
{
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    setting.kind = PB__SETTING_KIND__SETTING_HAS_SCRIPTS;
    setting.name = (char *)(uintptr_t)a->name;
    setting.has_scripts = &flag;
    op.setting = &setting;
    enum err e = settings_set(b, &op);
    if (e == ERR_NOTFOUND) { /* the user is being renamed or removed; to callers it would mean a missing script */
        return ERR_UNAVAILABLE;
    }
    return e;
}

enum err script_store_flag(struct backend *b, const struct account_ref *a)
{
    Pb__HasScripts flag = PB__HAS_SCRIPTS__INIT;
    TRY(backend_require(b, FEATURE_SIEVE, NULL));
    enum err e = user_flag_read(b, a, &flag);
    if (e == ERR_INVAL) { /* an older node does not know the kind */
        return ERR_UNSUPPORTED;
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    flag.set_ms = backend_wall_ms(b);
    TRY(user_flag_write(b, a, flag));
    if (backend_wall_ms(b) <= flag.set_ms + FLAG_WRITE_MS) {
        return OK;
    }
    flag.set_ms = backend_wall_ms(b);
    return user_flag_write(b, a, flag);
}

/* The script is active already, so no error counts here: without the flag's time all of the wait is due, and without
 * `known` a later activation looks at that time again. */
void script_store_flag_await(struct backend *b, const struct account_ref *a)
{
    Pb__HasScripts flag = PB__HAS_SCRIPTS__INIT;
    if (user_flag_read(b, a, &flag) != OK) {
        backend_pause(BACKEND_RESOLVED_MS);
        return;
    }
    if (flag.known) {
        return;
    }
    uint64_t over_ms = flag.set_ms + FLAG_WRITE_MS + CLOCKS_APART_MS + BACKEND_RESOLVED_MS;
    backend_pause(u64_min(u64_minus(over_ms, backend_wall_ms(b)), BACKEND_RESOLVED_MS));
    flag.known = true;
    enum err ignored = user_flag_write(b, a, flag);
    (void)ignored;
}
