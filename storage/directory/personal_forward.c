#include "storage/directory/personal_forward.h"

#include "proto/base/scope.h"
#include "storage/directory/settings.h"

#define KIND PB__SETTING_KIND__SETTING_LEAVER

enum err dir_forward_is_personal(const struct store *s, const struct dir_name *user, bool *out)
{
    char address[DIR_LOCAL_BYTES_MAX + 1 + DIR_DOMAIN_BYTES_MAX];
    const size_t bytes = user->local.n + 1 + user->domain.n;
    if (user->local.n == 0 || bytes > sizeof(address)) {
        *out = false;
        return OK;
    }
    char *at = mempcpy(address, user->local.p, user->local.n);
    *at = '@';
    memcpy(at + 1, user->domain.p, user->domain.n);
    return dir_setting_exists(s, KIND, slice_make(address, bytes), out);
}

enum err dir_personal_forward_update(const struct store *s, const struct dir_name *name)
{
    bool marked;
    bool taken;
    Pb__Setting *mark;
    TRY(dir_forward_is_personal(s, name, &marked));
    if (!marked) {
        return OK;
    }
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    const char *address = dir_name_text(&arena, name);
    TRY_ALLOC(address);
    TRY(store_required(dir_setting_get(s, KIND, address, &arena, &mark)));
    TRY(dir_name_taken(s, name, &taken));
    if (taken && !mark->leaver->returned) {
        return OK;
    }
    return dir_setting_del(s, KIND, slice_str(address));
}
