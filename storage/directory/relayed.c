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
    TRY_ALLOC(name);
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

/* *io stays if the local part is not safe. ERR_NOTFOUND: the domain is not relayed, or its list lacks the name. */
static enum err relayed_find(const struct store *s, struct arena *a, struct slice domain, struct slice local,
                             enum dir_relayed *io)
{
    const Pb__Recipients *recipients;
    struct slice name;
    TRY(recipients_get(s, arena_slice_str(a, domain), a, &recipients));
    enum err e = name_casefold(a, local, &name);
    if (e == ERR_INVAL || (e == OK && !dir_relayed_safe(name))) {
        return OK;
    }
    TRY(e);
    if (!recipients->listed_only) {
        *io = DIR_RELAYED_ALL;
        return OK;
    }
    *io = DIR_RELAYED_UNLISTED;
    if (!slice_eq_str(name, "postmaster")) { /* RFC 5321, 4.5.1 */
        TRY(bucket_find(s, domain, name));
    }
    *io = DIR_RELAYED_LISTED;
    return OK;
}

enum err dir_relayed_get(const struct store *s, struct arena *a, struct slice domain, struct slice local,
                         enum dir_relayed *out)
{
    enum dir_relayed found = DIR_RELAYED_NEVER;
    TRY(store_optional(relayed_find(s, a, domain, local, &found)));
    *out = found;
    return OK;
}
