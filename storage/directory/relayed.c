#include "storage/directory/relayed.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/settings.h"
#include "storage/mailbox/name.h"

uint32_t dir_relayed_bucket(struct slice name)
{
    return (uint32_t)(hash_stable(name.p, name.n) % DIR_SETTING_BUCKETS);
}

bool dir_relayed_safe(struct slice name)
{
    return slice_find(name, '%') == name.n && slice_find(name, '!') == name.n && !mail_address_has_at(name);
}

/* name: NULL without memory. ERR_NOTFOUND. */
static enum err recipients_get(const struct store *s, const char *name, struct arena *a, const Pb__Recipients **out)
{
    Pb__Setting *setting;
    if (name == NULL) {
        return ERR_NOMEM;
    }
    TRY(dir_setting_get(s, PB__SETTING_KIND__SETTING_RECIPIENTS, name, a, &setting));
    *out = setting->recipients;
    return OK;
}

/* ERR_NOTFOUND. A bucket has an arena of its own, since one alias may lead to hundreds of look-ups. */
static enum err bucket_find(const struct store *s, struct slice domain, struct slice name)
{
    const Pb__Recipients *bucket;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(recipients_get(s, dir_setting_bucket_name(&arena, domain, dir_relayed_bucket(name)), &arena, &bucket));
    for (size_t i = 0; i < bucket->n_names; i++) {
        if (slice_eq_str(name, bucket->names[i])) {
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

/* ERR_NOTFOUND. */
static enum err list_find(const struct store *s, struct slice domain, struct slice name)
{
    if (slice_eq_str(name, "postmaster")) { /* RFC 5321, 4.5.1 */
        return OK;
    }
    size_t plus = slice_find(name, '+');
    enum err e = bucket_find(s, domain, name);
    if (e == ERR_NOTFOUND && plus < name.n) {
        return bucket_find(s, domain, slice_sub(name, 0, plus));
    }
    return e;
}

/* ERR_NOTFOUND. */
static enum err relayed_find(const struct store *s, struct arena *a, struct slice domain, struct slice local)
{
    const Pb__Recipients *recipients;
    struct slice name;
    TRY(recipients_get(s, arena_slice_str(a, domain), a, &recipients));
    enum err e = name_casefold(a, local, &name);
    if (e == ERR_INVAL || (e == OK && !dir_relayed_safe(name))) {
        return ERR_NOTFOUND;
    }
    TRY(e);
    if (recipients->listed_only) {
        return list_find(s, domain, name);
    }
    return OK;
}

enum err dir_relayed_has(const struct store *s, struct arena *a, struct slice domain, struct slice local, bool *out)
{
    enum err e = relayed_find(s, a, domain, local);
    TRY(store_optional(e));
    *out = e == OK;
    return OK;
}
