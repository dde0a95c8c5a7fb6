#include "storage/directory/former_holders.h"

#include <inttypes.h>

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "storage/directory/settings.h"
#include "storage/mailbox/name.h"

enum err dir_former_holder_name(struct arena *a, const char *name, char **out)
{
    struct slice folded;
    TRY(name_casefold(a, slice_str(name), &folded));
    char *text = arena_printf(a, "%016" PRIx64, hash_stable(folded.p, folded.n));
    TRY_ALLOC(text);
    *out = text;
    return OK;
}

uint64_t dir_former_holder_id(const char *import_id)
{
    return hash_stable(import_id, strlen(import_id)) | 1;
}

/* Of several holders it keeps what is true of all. */
static enum err holder_merge(const struct store *s, struct arena *a, const char *name, Pb__FormerHolder holder,
                             uint64_t version)
{
    Pb__Setting made = PB__SETTING__INIT;
    Pb__Setting *stored = NULL;
    made.kind = PB__SETTING_KIND__SETTING_FORMER_HOLDER;
    made.version = version;
    made.former_holder = &holder;
    TRY(dir_former_holder_name(a, name, &made.name));
    TRY(store_optional(dir_setting_get(s, made.kind, made.name, a, &stored)));
    if (stored != NULL) {
        const Pb__FormerHolder *earlier = stored->former_holder;
        holder.account = earlier->account == holder.account ? holder.account : 0;
        holder.import_id = earlier->import_id == holder.import_id ? holder.import_id : 0;
        holder.without_id = earlier->without_id && holder.without_id;
    }
    return dir_setting_put(s, &made);
}

enum err dir_former_holder_put(const struct store *s, const char *user, struct account_id account, enum dir_leaving how,
                               uint64_t version)
{
    Pb__FormerHolder holder = PB__FORMER_HOLDER__INIT;
    Pb__Setting *id = NULL;
    Pb__Setting *logins = NULL;
    uint32_t sources;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(store_optional(dir_setting_get(s, PB__SETTING_KIND__SETTING_IMPORT_ID, user, &arena, &id)));
    TRY(dir_setting_count(s, PB__SETTING_KIND__SETTING_SOURCE, &sources));
    if (id == NULL && sources == 0) {
        return OK;
    }
    holder.account = account.v;
    holder.without_id = how == DIR_USER_REMOVED && id == NULL;
    if (how == DIR_USER_REMOVED && id != NULL && !id->import_id->missing) {
        holder.import_id = dir_former_holder_id(id->import_id->text);
    }
    if (how != DIR_USER_RENAMED) {
        TRY(store_optional(dir_setting_get(s, PB__SETTING_KIND__SETTING_LOGIN_NAMES, user, &arena, &logins)));
    }
    if (logins != NULL && logins->login_names->n_names > 0) { /* a source gets only the first */
        TRY(holder_merge(s, &arena, logins->login_names->names[0], holder, version));
    }
    if (how == DIR_LOGIN_NAMES_CHANGED) {
        return OK;
    }
    return holder_merge(s, &arena, user, holder, version);
}
